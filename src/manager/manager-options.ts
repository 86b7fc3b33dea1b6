import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Meter } from "../base/meter.ts";
import type { Random } from "../base/random.ts";
import type { CaServerDeps } from "../ca/issuing/ca-server.ts";
import type { Node } from "../gen/skep/Node.ts";
import type { RaftMember } from "../gen/skep/RaftMember.ts";
import type { StateMachine } from "../raft/node/state-machine.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { IdentitySource } from "../rpc/credentials.ts";
import type { HostWatches } from "../rpc/host-watch.ts";
import type { RpcServer } from "../rpc/server/rpc-server.ts";
import type { NewCluster } from "./cluster-init.ts";
import type { RaftControl } from "./membership/raft-control.ts";

export interface ManagerOptions {
  readonly nodeId: string;
  /** The raft id of this member; 0 when it must first ask the leader for one. */
  readonly raftId: number;
  /** The "host:port" at which other managers reach this one. */
  readonly address: string;
  /** Set when the first manager of a new cluster starts for the first time. */
  readonly bootstrap?: Pick<NewCluster, "cluster" | "node">;
  /** Set when this manager becomes the only one, after a forced new cluster or a restore. Contains its certificate. */
  readonly takeOver?: { readonly certificatePem: string };
}

/** What the manager provides for starting raft. */
export interface RaftParts {
  readonly raftId: number;
  readonly isBootstrap: boolean;
  /** The members that the leader named when this node joined; otherwise empty. */
  readonly peers: readonly RaftMember[];
  readonly stateMachine: StateMachine;
  /** Whether the state lists this raft id as removed. Removed ids are never reused. */
  readonly isRemoved: (raftId: number) => boolean;
  readonly node: (nodeId: string) => Node | undefined;
  /** Log entries between snapshots, from the cluster's current spec; 0 if unset. */
  readonly snapshotEntries: () => number;
  /** Number of old snapshots to keep, from the cluster's current spec. */
  readonly oldSnapshots: () => number;
}

export interface ManagerDeps extends Pick<CaServerDeps, "startJoinProbe"> {
  /** Starts the raft node and adds the Raft service to the server. */
  readonly startRaft: (parts: RaftParts) => Promise<RaftControl>;
  /** Stores the raft id that the leader assigned, before raft starts. */
  readonly onRaftId: (raftId: number) => Promise<void>;
  /** Aborts a start that waits for other managers. */
  readonly stopping: AbortSignal;
  /** Addresses of managers to join through. */
  readonly managers: () => readonly string[];
  readonly channels: ChannelPool;
  /** The client certificate for external CAs. */
  readonly identity?: IdentitySource;
  /** Must listen before this manager joins, because the leader connects back to it. */
  readonly server: Pick<RpcServer, "add" | "remove">;
  /** Monitors host reachability. Without it, the leader relies on probes by other nodes. */
  readonly hosts?: HostWatches;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Receives metrics about transactions and about the start of tasks. */
  readonly meter?: Meter;
}
