import { slowdownOf } from "../../../../base/async/slowdown.ts";
import type { Clock } from "../../../../base/clock.ts";
import type { UsableSet } from "../../../../worker/paths/usable-set.ts";
import { confirmCommand, peerCommands, planPeers } from "./plans/peers.ts";
import type { RunningProxy } from "./proxy-deps.ts";

/** The minimum time between confirmations. Shorter than the proxy's check interval, so that every check sends one. */
const confirmMs = 800;
/** A CPU-starved daemon confirms less often, so it postdates confirmations by this much per second of extra delay. */
const aheadMs = 2_000;

export interface PeerUpdaterDeps {
  readonly nodeId: string;
  /** Whether the node has a session, and the proxy has been given its assignments. */
  readonly isCurrent: () => boolean;
  readonly clock: Clock;
}

/** Sends HAProxy the list of other nodes' proxies, and periodically confirms that its routes are up to date. */
export class PeerUpdater {
  readonly #deps: PeerUpdaterDeps;
  #planned: { readonly set: UsableSet; readonly commands: string } | undefined;
  #lastSent = { socketPath: "", commands: "", atMs: 0 };
  /** When the routes were last known to be up to date. */
  #currentAtMs: number | undefined;

  constructor(deps: PeerUpdaterDeps) {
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
    const isAlreadySent =
      this.#lastSent.socketPath === socketPath && this.#lastSent.commands === commands;
    if (isAlreadySent && nowMs - this.#lastSent.atMs < confirmMs) return;
    const confirmation =
      this.#currentAtMs === undefined ? [] : [confirmCommand(nowMs - this.#currentAtMs)];
    await ask(
      ["experimental-mode on", ...confirmation, ...(isAlreadySent ? [] : [commands])].join(";"),
    );
    this.#lastSent = { socketPath, commands, atMs: nowMs };
  }
}
