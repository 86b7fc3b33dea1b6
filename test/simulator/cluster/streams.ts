import type { SimNetwork } from "../world/sim-network.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";

/** The deadline of a worker's calls. */
export const callMs = 3_000;

interface StreamSurroundings {
  readonly timeline: Timeline;
  readonly network: SimNetwork;
}

/** The streams from managers to one simulated worker. */
export class SimStreams {
  readonly #world: StreamSurroundings;
  /** The managers' ends of this worker's streams. */
  readonly #served = new Map<AbortController, SimProcess>();

  constructor(world: StreamSurroundings) {
    this.#world = world;
  }

  /** Simulates a server stream: messages arrive in order until either side or the link fails. */
  open<M>(
    process: SimProcess,
    target: SimProcess,
    over: AbortController,
    serve: (write: (message: M) => Promise<void>, signal: AbortSignal) => Promise<void>,
    take: (message: M) => void,
  ): void {
    const { network, timeline } = this.#world;
    const served = new AbortController();
    this.#served.set(served, target);
    let lastMs = 0;
    const write = async (message: M): Promise<void> => {
      const delayMs = network.fate(target.name, process.name);
      if (delayMs === undefined) {
        // Keep-alives will detect the failure.
        timeline.plan(1_500, process, "stream broke", () => over.abort());
        timeline.plan(1_500, target, "stream broke", () => served.abort(new Error("broken")));
        return;
      }
      lastMs = Math.max(lastMs, timeline.nowMs + delayMs);
      timeline.plan(lastMs - timeline.nowMs, process, "stream message", () => {
        if (!over.signal.aborted) take(message);
      });
    };
    const watch = (): void => {
      timeline.plan(1_500, process, "keep-alive", () => {
        if (over.signal.aborted) return;
        const works =
          network.works(process.name, target.name) && network.works(target.name, process.name);
        if (target.isAlive && works) watch();
        else over.abort();
      });
    };
    over.signal.addEventListener("abort", () => {
      timeline.plan(1, target, "stream closed", () => served.abort(new Error("closed")));
    });
    let isOpen = false;
    timeline.plan(callMs, process, "stream not opened", () => {
      if (!isOpen) over.abort();
    });
    network.carry(process.name, target, "open stream", () => {
      isOpen = true;
      const end = (): void => void timeline.plan(1, process, "stream ended", () => over.abort());
      serve(write, served.signal).then(end, end);
    });
    watch();
  }

  /**
   * Node keeps an abort signal with listeners in memory until it is aborted, and with it the whole state of a process
   * that has ended.
   */
  sweep(): void {
    for (const [served, { isAlive }] of this.#served) {
      if (!isAlive) served.abort(new Error("the process has ended"));
      if (served.signal.aborted) this.#served.delete(served);
    }
  }
}
