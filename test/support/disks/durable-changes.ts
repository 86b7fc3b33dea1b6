import assert from "node:assert/strict";
import { inspect, isDeepStrictEqual } from "node:util";
import { must } from "../../../src/base/assert.ts";
import { FakeDisk } from "./fake-disk.ts";
import { type DiskImage, imageKey } from "./page-cache.ts";

/** A change of files that must survive a power cut once it has been acknowledged. */
export interface DurableChange {
  /** Writes the old state, which counts as synced. */
  readonly given?: (folder: string) => unknown;
  /**
   * Resolving is its last acknowledgement. It calls `acknowledge` for each earlier one. It may run steps that another
   * test covers within `unobserved`, which saves time.
   */
  readonly change: (
    folder: string,
    acknowledge: () => void,
    unobserved: FakeDisk["unobserved"],
  ) => Promise<unknown>;
  /** Reads the state as a restarted program does. */
  readonly read: (folder: string) => unknown;
  /** What `read` returns before the change, and after each acknowledgement. */
  readonly states: readonly [unknown, ...unknown[]];
  /** What `read` may also return until the last acknowledgement. */
  readonly between?: readonly unknown[];
  /** Steps that never fail in the test, because the program ignores their failure on purpose, or other rows cover it. */
  readonly spares?: RegExp;
  /** The error of a failing step, if it is not EIO. */
  readonly errorCode?: string;
}

interface Cut {
  readonly image: DiskImage;
  /** What `read` may return. */
  readonly allowed: readonly unknown[];
  readonly description: string;
}

/** Makes a test of each row with `assertDurable`. */
export function durableChanges(title: string, rows: Readonly<Record<string, DurableChange>>): void {
  describe(`${title}, when the power or a write fails at any step`, () => {
    for (const [name, row] of Object.entries(rows)) it(name, () => assertDurable(row));
  });
}

/**
 * Runs the change on a fake disk, and once more for each of its steps with that step failing. Whatever a power cut may
 * leave at any time must read as the last acknowledged state, or as the next one once that is under way.
 */
export async function assertDurable(row: DurableChange): Promise<void> {
  const disk = new FakeDisk();
  disk.errorCode = row.errorCode ?? disk.errorCode;
  try {
    await disk.unobserved(() => row.given?.(disk.root));
    const start = must(disk.images().get("everything"), "the old state");
    const cuts = new Map<string, Cut>();
    const steps = await recordCuts(disk, row, { start, cuts, failing: undefined });
    for (const [failing, step] of steps.entries())
      if (!row.spares?.test(step)) await recordCuts(disk, row, { start, cuts, failing });
    const results = new Map<string, unknown>();
    for (const cut of cuts.values()) {
      const key = imageKey(cut.image);
      if (!results.has(key)) results.set(key, await readAfter(disk, row, cut));
      checkState(cut, results.get(key));
    }
  } finally {
    disk.close();
  }
}

/** Returns the steps. */
async function recordCuts(
  disk: FakeDisk,
  { change, states, between = [] }: DurableChange,
  run: { start: DiskImage; cuts: Map<string, Cut>; failing: number | undefined },
): Promise<string[]> {
  const { start, cuts, failing } = run;
  let acknowledged = 0;
  const record = (isAcknowledging = false): void => {
    // Until its step fails, a run repeats the first one.
    if (failing !== undefined && disk.steps.length <= failing) return;
    const steps = disk.steps.map((step, index) => (index === failing ? `${step} (fails)` : step));
    const isExact = isAcknowledging || acknowledged === states.length - 1;
    const allowed = [
      states[acknowledged],
      ...(isExact ? [] : [states[acknowledged + 1], ...between]),
    ];
    for (const [saved, image] of disk.images()) {
      const key = `${acknowledged} ${isExact} ${imageKey(image)}`;
      const description = `${acknowledged} acknowledged; saved without a sync: ${saved}; steps:\n  ${steps.join("\n  ")}`;
      if (!cuts.has(key)) cuts.set(key, { image, allowed, description });
    }
  };
  const acknowledge = (count: number): void => {
    acknowledged = count;
    record(true);
  };
  disk.cutPower(start);
  disk.failsAt = (_, index) => index === failing;
  disk.onStep = record;
  record();
  try {
    await change(disk.root, () => acknowledge(acknowledged + 1), disk.unobserved.bind(disk));
    acknowledge(states.length - 1);
  } catch (error) {
    if (failing === undefined) throw error;
  }
  await disk.idle();
  disk.failsAt = () => false;
  disk.onStep = () => {};
  return disk.steps;
}

async function readAfter(disk: FakeDisk, { read }: DurableChange, cut: Cut): Promise<unknown> {
  disk.cutPower(cut.image);
  try {
    return await disk.unobserved(() => read(disk.root));
  } catch (error) {
    assert.fail(`a power cut leaves an unreadable state (${error}); ${cut.description}`);
  }
}

function checkState({ allowed, description }: Cut, found: unknown): void {
  if (allowed.some((state) => isDeepStrictEqual(state, found))) return;
  const [got, want] = [found, allowed].map((value) => inspect(value, { depth: 5 }));
  assert.fail(`a power cut leaves ${got}, which is not in ${want}; ${description}`);
}
