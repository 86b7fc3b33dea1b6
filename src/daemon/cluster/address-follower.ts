import { networkInterfaces } from "node:os";
import { isDeepStrictEqual } from "node:util";
import { pollDelayMs } from "../../base/async/poll-delay.ts";
import type { Clock, Timer } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import { linkIndex } from "../../base/kernel/bpf.ts";
import type { Logger } from "../../base/log.ts";
import type { Manager } from "../../manager/manager.ts";
import type { ManagerPlatform } from "../../platform/wiring/manager/manager-platform.ts";
import type { Worker } from "../../worker/worker.ts";
import { redetectAddresses, type StoredAddresses } from "../config/address-origins.ts";
import type { MemberState } from "../state/member-file.ts";
import type { SwarmMember } from "../state/swarm-view.ts";

const checkMs = 3_000;
/** Node states in the store may be stale for this long after a manager starts or changes its address. */
const settleMs = 60_000;

export interface AddressFollowerDeps {
  readonly node: Pick<SwarmMember, "raftStatus"> & {
    manager(): Pick<Manager<ManagerPlatform>, "store" | "announceAddress"> | undefined;
    worker(): Pick<Worker, "hasSession" | "refreshDescription"> | undefined;
  };
  /** The node's addresses, with replacements for those that the host has lost. */
  readonly detect: () => StoredAddresses;
  readonly record: {
    readonly state: MemberState;
    change(change: Partial<MemberState>): Promise<void>;
  };
  /** Called when the advertised address has changed. */
  readonly onMoved: () => void;
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Detects changes of the host's IP address, such as after a boot with DHCP, and reports them to the swarm (decision
 * 0074).
 */
export class AddressFollower {
  readonly #deps: AddressFollowerDeps;
  #timer: Timer | undefined;
  #checking: Promise<void> = Promise.resolve();
  #isAnnouncing = false;
  #settlingSinceMs: number;

  constructor(deps: AddressFollowerDeps) {
    this.#deps = deps;
    this.#settlingSinceMs = deps.clock.monotonic();
    deps.stopping.addEventListener("abort", () => this.#timer?.cancel());
  }

  /** Resolves after the first check. Further ones follow until the node stops. */
  start(): Promise<void> {
    const { clock, stopping, log } = this.#deps;
    this.#checking = this.#check()
      .catch((error: unknown) =>
        log.warn({ err: errorMessage(error) }, "could not store this node's addresses"),
      )
      .finally(() => {
        if (!stopping.aborted)
          this.#timer = clock.setTimer(pollDelayMs(clock, checkMs), () => void this.start());
      });
    return this.#checking;
  }

  /** Resolves when the current check, which may write the member file, has finished. */
  idle(): Promise<void> {
    return this.#checking;
  }

  /** Stores the node's addresses, and reports them to the swarm if they have changed. */
  async moveTo(addresses: StoredAddresses): Promise<void> {
    const { node, record, onMoved, clock, log } = this.#deps;
    const before = record.state;
    const { advertiseAddress, dataPathAddress, origins } = addresses;
    const hasMoved = advertiseAddress !== before.advertiseAddress;
    if (!hasMoved && dataPathAddress === before.dataPathAddress) {
      // The round trip through JSON drops undefined values, as storing does.
      const [stored, detected] = JSON.parse(JSON.stringify([before.origins, origins]));
      if (!isDeepStrictEqual(stored, detected)) await record.change({ origins });
      return;
    }
    log.info({ advertiseAddress, dataPathAddress }, "this node has a new address");
    this.#settlingSinceMs = clock.monotonic();
    const movedFrom = hasMoved ? before.advertiseAddress : before.movedFrom;
    const saved = record.change({ advertiseAddress, dataPathAddress, origins, movedFrom });
    node.worker()?.refreshDescription();
    if (hasMoved) onMoved();
    await saved;
  }

  async #check(): Promise<void> {
    const { node, record, detect } = this.#deps;
    await this.moveTo(detect());
    this.#recordInRaft();
    if (record.state.movedFrom === undefined || !this.#isMoveComplete()) return;
    await record.change({ movedFrom: undefined });
    node.worker()?.refreshDescription();
  }

  /** A worker's move is complete with its session, and a manager's when all nodes have reconnected. */
  #isMoveComplete(): boolean {
    const { node, record, clock } = this.#deps;
    if (clock.monotonic() - this.#settlingSinceMs <= settleMs) return false;
    if (node.worker()?.hasSession !== true) return false;
    if (record.state.raftId === 0) return true;
    const nodes = [...(node.manager()?.store.view().all("node") ?? [])];
    const areAllNodesReady = nodes.every(({ status }) => status?.state === "READY_NODE");
    return areAllNodesReady && this.#addressInRaft() === record.state.advertiseAddress;
  }

  #addressInRaft(): string | undefined {
    const { node, record } = this.#deps;
    const members = node.raftStatus()?.recordedMembers;
    return members?.find(({ nodeId }) => nodeId === record.state.nodeId)?.address;
  }

  /** Asks the leader to record a manager's new address, which nodes that were offline then get with the log. */
  #recordInRaft(): void {
    const { node, record, log } = this.#deps;
    const { advertiseAddress, movedFrom } = record.state;
    const manager = node.manager();
    const isRecorded = (this.#addressInRaft() ?? advertiseAddress) === advertiseAddress;
    if (movedFrom === undefined || manager === undefined || isRecorded || this.#isAnnouncing)
      return;
    this.#isAnnouncing = true;
    manager
      .announceAddress(advertiseAddress)
      .catch((error: unknown) =>
        log.debug(
          { err: errorMessage(error) },
          "the managers have not taken this one's new address yet",
        ),
      )
      .finally(() => {
        this.#isAnnouncing = false;
      });
  }
}

/** Checks a node's addresses against the interfaces of this host. */
export function detectAddresses(
  node: SwarmMember & { readonly state: StoredAddresses },
): StoredAddresses {
  return redetectAddresses(node.state, {
    interfaces: networkInterfaces(),
    exists: (link) => linkIndex(link) !== 0,
    isFloating: (ip) => node.worker()?.platform?.edge.floating.holds(ip) === true,
  });
}
