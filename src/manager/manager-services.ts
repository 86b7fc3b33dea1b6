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
import type { ManagerDeps } from "./manager-options.ts";

/** The parts of a manager that answer calls. The last three are undefined unless it is the leader. */
export interface ServingParts {
  readonly store: Store;
  readonly news: LeaderNews;
  readonly signer: Signer;
  readonly isLeader: () => boolean;
  readonly leaderAddress: () => string | undefined;
  readonly readBarrier: () => Promise<void>;
  readonly raft: () => RaftControl | undefined;
  readonly control: () => ControlMethods | undefined;
  readonly dispatcher: () => Dispatcher | undefined;
  readonly logBroker: () => LogBroker | undefined;
}

/** Adds a manager's gRPC services to the daemon's server. Returns a function that removes them. */
export function addManagerServices(
  parts: ServingParts,
  { server, channels, clock, random }: Pick<ManagerDeps, "server" | "channels" | "clock" | "random">,
): () => void {
  const { store, news, signer, isLeader, leaderAddress, readBarrier, raft } = parts;
  const added: string[] = [];
  const add: RpcServer["add"] = (service, handlers, roles) => {
    server.add(service, handlers, roles);
    added.push(service);
  };
  add("Health", { check: async () => ({ status: "SERVING" as const }) }, { Check: "anyone" });
  add("Control", controlHandlers({ local: parts.control, leaderAddress, store, clock }), controlRoles);
  const dispatcher = { active: parts.dispatcher, leaderAddress };
  add("Dispatcher", dispatcherHandlers(dispatcher, news), dispatcherRoles);
  add("TaskExec", taskExecHandlers(dispatcher), taskExecRoles);
  const state = caStateOver({ store, isLeader, leaderAddress, readBarrier });
  add("NodeCa", caHandlers({ state, signer, clock, random }), caRoles);
  const membership = raftMembershipHandlers({ raft, store, channels, random });
  add("RaftMembership", membership, raftMembershipRoles);
  const logs = { active: parts.logBroker, leaderAddress };
  add("Logs", logsHandlers(logs), logsRoles);
  add("LogBroker", logBrokerHandlers(logs), logBrokerRoles);
  return () => {
    for (const service of added.splice(0)) server.remove(service);
  };
}
