import type { Manager } from "../../manager/manager.ts";
import type { ManagerPlatform } from "../../platform/wiring/manager/manager-platform.ts";
import type { NodeWorker } from "../../platform/wiring/worker/node-platform.ts";
import type { RaftNodeStatus } from "../../raft/node/raft-node-options.ts";
import type { MemberState } from "./member-file.ts";

/** The running swarm node, as seen by host-level components such as networks and the firewall. */
export interface SwarmMember {
  readonly state: Pick<MemberState, "nodeId" | "dataPathAddress" | "listenAddress" | "vxlanPort">;
  /** Whether the manager is waiting for the unlock key. */
  readonly isLocked: boolean;
  /** Whether the node is waiting for the leader to add it to the Raft group. */
  readonly isNewManager?: boolean;
  /** Undefined on a worker. */
  manager(): Manager<ManagerPlatform> | undefined;
  /** Undefined until the worker has started. */
  worker(): NodeWorker | undefined;
  /** Undefined on a worker. */
  raftStatus(): RaftNodeStatus | undefined;
}

/**
 * This node's swarm membership, for components that are created before the node starts: networks, the firewall and
 * metrics. `ClusterMembership` updates it, and they read it on demand.
 */
export class SwarmView {
  #member: SwarmMember | undefined;
  #isMember: boolean;
  #hasLeft = false;
  #dataPathAddress = "";

  /** `isMember` says whether this node was in a swarm when the daemon last ended. */
  constructor(isMember: boolean) {
    this.#isMember = isMember;
  }

  /** Undefined while the node is in no swarm, or has not started there yet. */
  get member(): SwarmMember | undefined {
    return this.#member;
  }

  /** Whether the node is in a swarm, or is about to start there again. */
  get isMember(): boolean {
    return this.#isMember;
  }

  /** Whether the node is definitely in no swarm. False after a failed start, when the node may still have tasks. */
  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  /** The IP address that other nodes send this node's VXLAN traffic to; "" while it is in no swarm. */
  get dataPathAddress(): string {
    return this.#member?.state.dataPathAddress ?? this.#dataPathAddress;
  }

  /** Records the data path address early, because networks need it before `markStarted` is called. */
  markStarting({ dataPathAddress }: Pick<MemberState, "dataPathAddress">): void {
    this.#hasLeft = false;
    this.#dataPathAddress = dataPathAddress;
  }

  markStarted(member: SwarmMember): void {
    this.#member = member;
    this.#isMember = true;
  }

  /** The node does not run in its swarm now. `willRestart` says whether the daemon starts it again by itself. */
  markStopped(willRestart: boolean): void {
    this.#member = undefined;
    this.#isMember = willRestart;
  }

  /** The node is in no swarm. */
  markLeft(): void {
    this.#member = undefined;
    this.#isMember = false;
    this.#hasLeft = true;
    this.#dataPathAddress = "";
  }
}
