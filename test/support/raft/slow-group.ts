import { sleep } from "../../../src/base/clock.ts";
import type { RaftNodeDeps } from "../../../src/raft/node/raft-node-options.ts";
import type { TransportHandler } from "../../../src/raft/transport/raft-transport.ts";
import { RaftGroup } from "./raft-group.ts";

export type SlowPart = "process" | "disk" | "link";

/** Three members whose processes, disks and links can be held up. Messages keep their order, as on TCP. */
export class SlowGroup extends RaftGroup {
  latencyMs = 0;
  readonly #untilMs = new Map<string, number>();
  readonly #handlers = new Map<number, TransportHandler>();

  static async create(): Promise<SlowGroup> {
    const group = new SlowGroup();
    await group.start(1, { bootstrap: true });
    for (const raftId of [2, 3]) await group.join(raftId);
    await group.until(() => group.up().every(({ node }) => node.status().voters.length === 3));
    return group;
  }

  get term(): number {
    return Math.max(...this.up().map(({ node }) => node.status().term));
  }

  hold(raftId: number, part: SlowPart, ms: number): void {
    if (this.#heldMs(raftId, part) === 0)
      this.#untilMs.set(part + raftId, this.clock.monotonic() + ms);
  }

  /** Ends a member's process, so that its port refuses connections. */
  async kill(raftId: number): Promise<void> {
    await this.crash(raftId);
    for (const other of this.up()) this.#handlers.get(other.raftId)?.unreachable(raftId, true);
  }

  protected override depsOf(raftId: number, deps: RaftNodeDeps): RaftNodeDeps {
    const { clock, storage, transport } = deps;
    const after = (ms: number, fn: () => void) => void (ms > 0 ? clock.setTimer(ms, fn) : fn());
    const whenRunning = (fn: () => void) => after(this.#heldMs(raftId, "process"), fn);
    const start = transport.start.bind(transport);
    transport.start = (handler) => {
      this.#handlers.set(raftId, handler);
      start({
        ...handler,
        receive: (message) => {
          const heldMs = Math.max(this.#heldMs(raftId, "link"), this.#heldMs(message.from, "link"));
          after(heldMs + this.latencyMs, () => whenRunning(() => handler.receive(message)));
        },
      });
    };
    return {
      ...deps,
      clock: {
        now: () => clock.now(),
        monotonic: () => clock.monotonic(),
        setTimer: (ms, fn) => clock.setTimer(ms, () => whenRunning(fn)),
      },
      storage: {
        ...storage,
        write: async (write) => {
          const heldMs = Math.max(this.#heldMs(raftId, "disk"), this.#heldMs(raftId, "process"));
          if (heldMs > 0) await sleep(clock, heldMs);
          await storage.write(write);
        },
      },
    };
  }

  #heldMs(raftId: number, part: SlowPart): number {
    return Math.max(0, (this.#untilMs.get(part + raftId) ?? 0) - this.clock.monotonic());
  }
}
