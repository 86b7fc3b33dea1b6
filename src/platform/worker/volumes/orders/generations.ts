import { dirname } from "node:path";
import { syncFolder } from "../../../../base/atomic-file.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { isOlder } from "../../../../model/volumes/generation.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import { writeGeneration } from "../../../../worker/volumes/copies/generation-file.ts";
import type { CopyInfo } from "./next-copy-step.ts";
import type { OrderFollowerDeps } from "./order-follower.ts";

/** Each round is a write to Raft, so the pause grows by a step while data keeps changing. */
const pause = { stepMs: 500, maxMs: 5 * 60_000 };
/** A file with a date in the future hides changes from the fingerprint, so a copy in use advances this often anyway. */
const forceEveryMs = 60 * 60_000;

export interface GenerationsDeps extends OrderFollowerDeps {
  /** Undefined until the copy was measured. */
  readonly fingerprintOf: (id: string) => string | undefined;
}

/** Pure: whether the copy is a home whose present generation the leader has recorded. So an older one never catches up. */
export function mayAdvance(orders: readonly VolumeOrder[] | undefined, copy: CopyInfo): boolean {
  if (copy.state !== "COPY_ACTIVE" || copy.generation === undefined) return false;
  return (orders ?? []).some(
    ({ home }) => home?.copyId === copy.id && home.generation === copy.generation,
  );
}

/** Pure: whether the order knows a later generation of the copy. */
export function isOutdatedBy({ home }: VolumeOrder, copy: CopyInfo | undefined): boolean {
  return copy !== undefined && home?.copyId === copy.id && isOlder(copy, home);
}

/** Raises the generations of the homes on this node while their data changes (decision 0050). */
export class Generations {
  readonly #deps: GenerationsDeps;
  #pauseMs = 0;
  #roundAtMs = 0;
  #forceAtMs: number;

  constructor(deps: GenerationsDeps) {
    this.#deps = deps;
    this.#forceAtMs = deps.clock.monotonic() + forceEveryMs;
  }

  /** Call it before the first report: the last daemon may have ended between writing a generation and syncing it. */
  async open(): Promise<void> {
    for (const copy of this.#deps.copies.all()) {
      if (copy.generation)
        await syncFolder(dirname(copy.dataPath)).catch((error) => this.#warn(copy, error));
    }
  }

  /** Advances all copies that are due. */
  async advance(): Promise<void> {
    const { copies, ordersOf, fingerprintOf, clock } = this.#deps;
    const nowMs = clock.monotonic();
    const lateMs = nowMs - this.#roundAtMs - this.#pauseMs;
    if (lateMs < 0 || copies.disk.isSick) return;
    const isForced = nowMs >= this.#forceAtMs;
    if (isForced) this.#forceAtMs = nowMs + forceEveryMs;
    const hasChanged = ({ id, fingerprint }: Copy) =>
      (fingerprintOf(id) ?? fingerprint) !== fingerprint ||
      (isForced && copies.runningWith(id).length > 0);
    const due = copies
      .all()
      .filter((copy) => mayAdvance(ordersOf(copy.name), copy) && hasChanged(copy));
    if (due.length === 0) return;
    this.#pauseMs = lateMs > pause.maxMs ? 0 : Math.min(this.#pauseMs + pause.stepMs, pause.maxMs);
    this.#roundAtMs = nowMs;
    await Promise.all(
      due.map((copy) => this.#raise(copy).catch((error) => this.#warn(copy, error))),
    );
  }

  // Nothing reads the file during `change`, so the new number is reported only when it is on disk.
  async #raise({ id, name }: Copy): Promise<void> {
    const { copies, ordersOf, fingerprintOf } = this.#deps;
    if (copies.isChanging(name)) return;
    await copies.change(name, async () => {
      copies.checkReadable(name);
      const copy = copies.find(id);
      if (copy === undefined || !mayAdvance(ordersOf(name), copy)) return;
      const next = { generation: (copy.generation ?? 0) + 1, fingerprint: fingerprintOf(id) ?? "" };
      await copies.disk.unlessSick(() => writeGeneration(dirname(copy.dataPath), next));
    });
  }

  #warn({ name }: Copy, error: unknown): void {
    this.#deps.log.warn(
      { volume: name, err: errorMessage(error) },
      "could not store the generation of a volume",
    );
  }
}
