import { anySignal } from "../base/async/any-signal.ts";
import { type Clock, sleep } from "../base/clock.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { type Meter, noMeter, Stopwatch } from "../base/meter.ts";
import type { Random } from "../base/random.ts";
import { caHandlers, caRoles } from "../ca/issuing/ca-server.ts";
import { Signer } from "../ca/issuing/signer.ts";
import type { Peer } from "../gen/skep/Peer.ts";
import type { RaftMember } from "../gen/skep/RaftMember.ts";
import type { SubscribeLogsMessage } from "../gen/skep/SubscribeLogsMessage.ts";
import type { SubscribeLogsRequestInput } from "../gen/skep/SubscribeLogsRequest.ts";
import type { StateMachine } from "../raft/node/state-machine.ts";
import type { ChannelPool } from "../rpc/channel-pool.ts";
import type { IdentitySource } from "../rpc/credentials.ts";
import type { HostWatches } from "../rpc/host-watch.ts";
import type { NodeRoleName, PeerIdentity } from "../rpc/roles.ts";
import type { RpcServer } from "../rpc/server/rpc-server.ts";
import { Store } from "../store/store.ts";
import { caStateOver, issueForSelf } from "./ca/ca-state.ts";
import { ClusterClock } from "./cluster-clock.ts";
import type { NewCluster } from "./cluster-init.ts";
import { type ControlApi, createControlApi } from "./control/control-api.ts";
import { controlHandlers, controlRoles } from "./control/control-server.ts";
import { createControl } from "./control/local-control.ts";
import type { ControlMethods } from "./control/methods.ts";
import { currentUnlockKey } from "./control/unlock-key.ts";
import type { Dispatcher } from "./dispatcher/dispatcher.ts";
import { dispatcherHandlers, dispatcherRoles } from "./dispatcher/dispatcher-server.ts";
import { LeaderNews } from "./dispatcher/leader-news.ts";
import { EventHistory } from "./events/event-history.ts";
import { execInTask, type RemoteProcess, type TaskCommand } from "./exec/exec-client.ts";
import { taskExecHandlers, taskExecRoles } from "./exec/exec-server.ts";
import { Leadership } from "./leadership.ts";
import type { LogBroker } from "./logs/log-broker.ts";
import {
  logBrokerHandlers,
  logBrokerRoles,
  logsHandlers,
  logsRoles,
  subscribeLogs,
} from "./logs/log-server.ts";
import { leaveRaft } from "./membership/leave-raft.ts";
import { leaderAddressOf, type RaftControl } from "./membership/raft-control.ts";
import {
  joinRaft,
  raftMembershipHandlers,
  raftMembershipRoles,
} from "./membership/raft-membership.ts";
import { effectiveRole, refusalOf, removedRaftIds } from "./membership/removed-members.ts";
import { takeOver } from "./recovery/take-over.ts";
import { meterTasks } from "./task-meter.ts";
import { timedStateMachine } from "./timed-state-machine.ts";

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
  /** Log entries between snapshots, from the cluster's current spec; 0 when it does not say. */
  readonly snapshotEntries: () => number;
  /** Number of old snapshots to keep, from the cluster's current spec. */
  readonly oldSnapshots: () => number;
}

export interface ManagerDeps {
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
  /** Tells which hosts answer. Without it, tasks stay in rotation until their node is down. */
  readonly hosts?: HostWatches;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Receives metrics about transactions and about the start of tasks. */
  readonly meter?: Meter;
}

