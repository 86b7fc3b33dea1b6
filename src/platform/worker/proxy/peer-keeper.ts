import { slowdownOf } from "../../../base/async/slowdown.ts";
import type { Clock } from "../../../base/clock.ts";
import type { UsableSet } from "../../../worker/paths/usable-set.ts";
import { confirmCommand, peerCommands, planPeers } from "./plans/peers.ts";
import type { RunningProxy } from "./proxy-deps.ts";

/** Less than the time between two checks of the proxy. */
const confirmMs = 800;
/** A starved daemon confirms less often. For each second by which it stretches the pause, it confirms this far ahead. */
const aheadMs = 2_000;

export interface PeerKeeperDeps {
  readonly nodeId: string;
  /** Whether the node has a session, and the proxy has been given its assignments. */
  readonly isCurrent: () => boolean;
  readonly clock: Clock;
}

/** Tells HAProxy of the other proxies, and keeps confirming that its routes are up to date. */
export class PeerKeeper {
  readonly #deps: PeerKeeperDeps;
  #planned: { readonly set: UsableSet; readonly commands: string } | undefined;
  #told = { socketPath: "", commands: "", atMs: 0 };
  #currentAtMs: number | undefined;

  constructor(deps: PeerKeeperDeps) {
    this.#deps = deps;
  }

  /** Must be called once a second while HAProxy serves `set`, and after each change. */
  async follow(
    set: UsableSet,
    { socketPath, ask }: Pick<RunningProxy, "socketPath" | "ask">,
  ): Promise<void> {
    const { nodeId, isCurrent, clock } = this.#deps;
    const nowMs = clock.monotonic();
    if (isCurrent()) this.#currentAtMs = nowMs + (slowdownOf(clock) - 1) * aheadMs;
    if (this.#planned?.set !== set)
      this.#planned = { set, commands: peerCommands(planPeers(set, nodeId)).join(";") };
    const { commands } = this.#planned;
    const isTold = this.#told.socketPath === socketPath && this.#told.commands === commands;
    if (isTold && nowMs - this.#told.atMs < confirmMs) return;
    const confirmation =
      this.#currentAtMs === undefined ? [] : [confirmCommand(nowMs - this.#currentAtMs)];
    await ask(["experimental-mode on", ...confirmation, ...(isTold ? [] : [commands])].join(";"));
    this.#told = { socketPath, commands, atMs: nowMs };
  }
}
