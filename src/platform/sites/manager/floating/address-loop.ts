import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { sleep, type Timer } from "../../../../base/clock.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { FloatingOrder } from "../../../../gen/skep/FloatingOrder.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { SessionMessage } from "../../../../gen/skep/SessionMessage.ts";
import type { NodeContact } from "../../../../manager/dispatcher/hosts/missing-hosts.ts";
import { addressesMax } from "./admit-address.ts";
import {
  floatingAddressesOf,
  floatingCommandFor,
  floatingReportOf,
  planAddresses,
} from "./choose-holder.ts";
import { HookRuns, type HookRunsDeps } from "./hook-runs.ts";
import { writeAddresses } from "./write-addresses.ts";

const retryMs = 200;
/** How long a check waits for nodes before continuing with the responses received so far. */
const checkTimeoutMs = 10_000;
const pollMs = 50;

export interface AddressLoopDeps extends HookRunsDeps {
  readonly wakeSessions: () => void;
}

/**
 * Keeps each floating address (a failover IP held by one node at a time) on a healthy node. Lives for one leader term.
 */
export class AddressLoop {
  readonly #deps: AddressLoopDeps;
  readonly #hooks: HookRuns;
  readonly #run = new CoalescedRun(() => this.#reconcile());
  /** The commands that ask nodes to probe an address that is being added, by IP. */
  readonly #checks = new Map<string, FloatingOrder>();
  #retry: Timer | undefined;
  #isStopped = false;

  constructor(deps: AddressLoopDeps) {
    this.#deps = deps;
    this.#hooks = new HookRuns(deps);
  }

  /** Call when the cluster object, a node, or a node's connection state has changed. */
  notifyChanged(): void {
    if (this.#isStopped) return;
    this.#hooks.sync();
    if (floatingAddressesOf(this.#deps.store.view()).length > 0) void this.#run.request();
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    this.#hooks.stop();
  }

  /** The floating address commands for the node's session message. Empty if there are none. */
  commandsFor(nodeId: string): Pick<SessionMessage, "floating"> {
    const commands = floatingAddressesOf(this.#deps.store.view()).map((address) =>
      floatingCommandFor(address, nodeId),
    );
    for (const [ip, check] of this.#checks)
      if (!commands.some((command) => command.ip === ip)) commands.push(check);
    return commands.length === 0 ? {} : { floating: { orders: commands } };
  }

  /** Asks all nodes to probe a new address, and calls `use` with the nodes that responded. */
  async check(ip: string, hasHook: boolean, use: (nodes: Node[]) => Promise<void>): Promise<void> {
    const { store, clock, random, wakeSessions, contactOf } = this.#deps;
    if (this.#checks.has(ip) || this.#checks.size >= addressesMax) {
      throw new ClusterError(
        "ABORTED",
        `address ${ip}: another command is adding an address; try again`,
      );
    }
    const checkId = newId(random);
    this.#checks.set(ip, { ip, hasHook, checkId, role: "FLOATING_STANDBY" });
    wakeSessions();
    const nodes = () => [...store.view().all("node")];
    const hasAnswered = (node: Node) => floatingReportOf(node, ip)?.checkId === checkId;
    const isPending = (node: Node) => !hasAnswered(node) && willAnswer(node, contactOf(node.id));
    try {
      const endMs = clock.monotonic() + checkTimeoutMs;
      while (nodes().some(isPending) && clock.monotonic() < endMs) await sleep(clock, pollMs);
      await use(nodes().filter(hasAnswered));
    } finally {
      this.#checks.delete(ip);
      wakeSessions();
    }
  }

  async #reconcile(): Promise<void> {
    const { store, clock, log, contactOf } = this.#deps;
    if (this.#isStopped) return;
    this.#retry?.cancel();
    try {
      await store.update((tx) => writeAddresses(tx, planAddresses(tx, contactOf)));
    } catch (error) {
      log.debug({ err: error }, "cannot store the floating addresses now");
      this.#retry = clock.setTimer(retryMs, () => this.notifyChanged());
    }
  }
}

function willAnswer({ description, status }: Node, contact: NodeContact): boolean {
  // "silent" means that the host responds to no other node.
  const isConnecting = status?.state === "UNKNOWN" && contact !== "silent";
  return description !== null && (contact === "connected" || isConnecting);
}
