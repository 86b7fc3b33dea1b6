import { EventEmitter } from "node:events";
import { isDeepStrictEqual } from "node:util";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { errnoCode } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Shortage } from "../../gen/skep/Shortage.ts";
import { type DiskFacts, judgeDisk } from "./judge-disk.ts";
import type { ProbedDisk } from "./probe-disk.ts";

const tickMs = 5_000;
/** Most probes write nothing, to spare flash memory. */
const thoroughEveryTicks = 6;
const checkTimeoutMs = 1_000;

interface Watched {
  readonly disk: ProbedDisk;
  facts: DiskFacts;
  probing: Promise<void> | undefined;
}

/** Knows whether the node's disks take writes (decision 0143). Until `start`, they count as sound. */
export class DiskHealth {
  readonly #deps: { readonly clock: Clock; readonly log: Logger };
  readonly #changes = new EventEmitter().setMaxListeners(0);
  #watched: Watched[] = [];
  #faults: readonly Shortage[] = [];
  #timer: Timer | undefined;

  constructor(deps: { readonly clock: Clock; readonly log: Logger }) {
    this.#deps = deps;
  }

  get faults(): readonly Shortage[] {
    return this.#faults;
  }

  get isSick(): boolean {
    return this.#faults.length > 0;
  }

  get isStalled(): boolean {
    return this.#faults.some(({ resource }) => resource === "stalled disk");
  }

  start(disks: readonly ProbedDisk[]): void {
    const facts = { errno: undefined, silentMs: 0, writes: undefined };
    this.#watched = disks.map((disk) => ({ disk, facts, probing: undefined }));
    this.#tick(0);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** `listener` is called when `faults` has changed. Returns a function that ends this. */
  onChange(listener: () => void): () => void {
    this.#changes.on("change", listener);
    return () => this.#changes.off("change", listener);
  }

  /** Probes now, and waits briefly for the result. */
  async check(isThorough = false): Promise<void> {
    const probes = Promise.all(this.#watched.map((one) => this.#probe(one, isThorough)));
    await withDeadline(this.#deps.clock, checkTimeoutMs, "a probe", probes).catch(() => {});
  }

  /** Throws an error for which `isDiskFailure` holds. Each write to a stalled disk would take a thread for good. */
  throwIfSick(): void {
    if (this.isSick) throw this.#error();
  }

  /** Begins `write` unless a disk is sick, and gives up the wait when one stalls. It may then still complete later. */
  async unlessSick<T>(write: () => Promise<T>): Promise<T> {
    this.throwIfSick();
    let unwatch = (): void => {};
    return await new Promise<T>((resolve, reject) => {
      unwatch = this.onChange(() => this.isStalled && reject(this.#error()));
      write().then(resolve, reject);
    }).finally(() => unwatch());
  }

  #error(): Error {
    return Object.assign(new Error(this.#faults[0]?.message), { code: "EIO" });
  }

  // Ticks are counted instead of time, so that a daemon or machine that was suspended does not blame its disk.
  #tick(count: number): void {
    for (const one of this.#watched) {
      const writes = one.disk.completedWrites();
      const isSilent = one.probing !== undefined && writes === one.facts.writes;
      one.facts = { ...one.facts, writes, silentMs: isSilent ? one.facts.silentMs + tickMs : 0 };
      void this.#probe(one, count % thoroughEveryTicks === 0);
    }
    this.#judge();
    this.#timer = this.#deps.clock.setTimer(tickMs, () => this.#tick(count + 1));
  }

  #probe(one: Watched, isThorough: boolean): Promise<void> {
    one.probing ??= one.disk
      .probe(isThorough || this.isSick)
      .then(() => undefined, errnoCode)
      .then((errno) => {
        one.facts = { ...one.facts, errno, silentMs: 0 };
        one.probing = undefined;
        this.#judge();
      });
    return one.probing;
  }

  #judge(): void {
    const faults = this.#watched.flatMap(({ disk, facts }) => judgeDisk(disk.folder, facts) ?? []);
    if (isDeepStrictEqual(faults, this.#faults)) return;
    this.#faults = faults;
    if (this.isSick) this.#deps.log.error({ faults }, "a disk of the node takes no writes");
    else this.#deps.log.info({}, "the disks of the node take writes again");
    this.#changes.emit("change");
  }
}
