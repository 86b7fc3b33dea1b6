import { dirname } from "node:path";
import { syncFolder } from "../../../../base/atomic-file.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { hasOlderGeneration } from "../../../../model/volumes/generation.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import { writeGeneration } from "../../../../worker/volumes/copies/generation-file.ts";
import type { CopyReconcilerDeps } from "./copy-reconciler.ts";
import type { CopyInfo } from "./next-copy-step.ts";

// A generation is a counter stored next to a volume's home copy (its one valid copy) and recorded by the leader. It
// increases as the data changes, which lets the cluster detect a copy that has reverted to an older state.

/** Each increment is a Raft write, so the interval backs off linearly while the data keeps changing. */
const backoff = { stepMs: 500, maxMs: 5 * 60_000 };
/** A future-dated file hides changes from the fingerprint, so a copy in use advances at least this often. */
const forceEveryMs = 60 * 60_000;

export interface GenerationsDeps extends CopyReconcilerDeps {
  /** Undefined until the copy was measured. */
  readonly fingerprintOf: (id: string) => string | undefined;
}

/** Only a home copy at exactly the leader's recorded generation may advance, so a stale copy can never catch up. */
export function mayAdvance(commands: readonly VolumeOrder[] | undefined, copy: CopyInfo): boolean {
  if (copy.state !== "COPY_ACTIVE" || copy.generation === undefined) return false;
  return (commands ?? []).some(
    ({ home }) => home?.copyId === copy.id && home.generation === copy.generation,
  );
}

/** Whether the leader has recorded a later generation than the copy has. */
export function isOutdatedBy({ home }: VolumeOrder, copy: CopyInfo | undefined): boolean {
  return copy !== undefined && home?.copyId === copy.id && hasOlderGeneration(copy, home);
}

/** Increments the generations of this node's home copies while their data changes (decision 0050). */
export class Generations {
  readonly #deps: GenerationsDeps;
  #delayMs = 0;
  #roundAtMs = 0;
  #forceAtMs: number;

  constructor(deps: GenerationsDeps) {
    this.#deps = deps;
    this.#forceAtMs = deps.clock.monotonic() + forceEveryMs;
  }

  /** Call before the first report: the previous daemon may have exited between writing a generation and its fsync. */
  async open(): Promise<void> {
    for (const copy of this.#deps.copies.all()) {
      if (copy.generation)
        await syncFolder(dirname(copy.dataPath)).catch((error) => this.#warn(copy, error));
    }
  }

  /** Advances all copies that are due. */
  async advance(): Promise<void> {
    const { copies, commandsFor, fingerprintOf, clock } = this.#deps;
    const nowMs = clock.monotonic();
    const lateMs = nowMs - this.#roundAtMs - this.#delayMs;
    if (lateMs < 0 || copies.disk.isUnhealthy) return;
    const isForced = nowMs >= this.#forceAtMs;
    if (isForced) this.#forceAtMs = nowMs + forceEveryMs;
    const hasChanged = ({ id, fingerprint: stored }: Copy) => {
      const measured = fingerprintOf(id);
      if (measured !== undefined && measured !== stored) return true;
      return isForced && copies.runningWith(id).length > 0;
    };
    const due = copies
      .all()
      .filter((copy) => mayAdvance(commandsFor(copy.name), copy) && hasChanged(copy));
    if (due.length === 0) return;
    const wasIdle = lateMs > backoff.maxMs;
    this.#delayMs = wasIdle ? 0 : Math.min(this.#delayMs + backoff.stepMs, backoff.maxMs);
    this.#roundAtMs = nowMs;
    await Promise.all(
      due.map((copy) => this.#increment(copy).catch((error) => this.#warn(copy, error))),
    );
  }

  // `change` locks out readers, so the new generation is only reported once it is durable.
  async #increment({ id, name }: Copy): Promise<void> {
    const { copies, commandsFor, fingerprintOf } = this.#deps;
    if (copies.isChanging(name)) return;
    await copies.change(name, async () => {
      copies.checkReadable(name);
      const copy = copies.find(id);
      if (copy === undefined || !mayAdvance(commandsFor(name), copy)) return;
      const next = { generation: (copy.generation ?? 0) + 1, fingerprint: fingerprintOf(id) ?? "" };
      await copies.disk.runIfHealthy(() => writeGeneration(dirname(copy.dataPath), next));
    });
  }

  #warn({ name }: Copy, error: unknown): void {
    this.#deps.log.warn(
      { volume: name, err: errorMessage(error) },
      "could not store the generation of a volume",
    );
  }
}
