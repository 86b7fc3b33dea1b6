import { caHandlers, caRoles } from "../ca/issuing/ca-server.ts";
import type { Signer } from "../ca/issuing/signer.ts";
import type { RpcServer } from "../rpc/server/rpc-server.ts";
import type { CoreManager, ManagerAdditions } from "./additions.ts";
import { createCaState } from "./ca/ca-state.ts";
import { controlHandlers, controlRoles } from "./control/control-server.ts";
import type { ControlMethods } from "./control/methods.ts";
import type { Dispatcher } from "./dispatcher/dispatcher.ts";
import { dispatcherHandlers, dispatcherRoles } from "./dispatcher/dispatcher-server.ts";
import type { LeaderUpdates } from "./dispatcher/leader-updates.ts";
import type { LogBroker } from "./logs/log-broker.ts";
import { logBrokerHandlers, logBrokerRoles, logsHandlers, logsRoles } from "./logs/log-server.ts";
import type { ManagerDeps } from "./manager-options.ts";
import type { RaftControl } from "./membership/raft-control.ts";
import { raftMembershipHandlers, raftMembershipRoles } from "./membership/raft-membership.ts";

/** The parts of a manager that serve RPCs. `control`, `dispatcher` and `logBroker` return undefined on followers. */
export interface ServingParts extends CoreManager {
  readonly leaderUpdates: LeaderUpdates;
  readonly platform: ManagerAdditions | undefined;
  readonly signer: Signer;
  /** If this manager has just been elected, waits until the leader's loops run. */
  readonly started: () => Promise<void>;
  readonly raft: () => RaftControl | undefined;
  readonly control: () => ControlMethods | undefined;
  readonly dispatcher: () => Dispatcher | undefined;
  readonly logBroker: () => LogBroker | undefined;
}

/** Adds a manager's gRPC services to the daemon's server. Returns a function that removes them. */
export function addManagerServices(
  parts: ServingParts,
  { server, channels, startJoinProbe }: Pick<ManagerDeps, "server" | "channels" | "startJoinProbe">,
): () => void {
  const { store, leaderUpdates, signer, leaderAddress, readBarrier, raft, clock, random } = parts;
  const added: string[] = [];
  const add: RpcServer["add"] = (service, handlers, roles) => {
    server.add(service, handlers, roles);
    added.push(service);
  };
  add("Health", { check: async () => ({ status: "SERVING" as const }) }, { Check: "anyone" });
  add(
    "Control",
    controlHandlers({ local: parts.control, leaderAddress, store, clock }),
    controlRoles(),
  );
  const recordedAddress = (nodeId: string) => store.view().get("node", nodeId)?.status?.addr;
  const dispatcher = {
    active: parts.dispatcher,
    leaderAddress,
    recordedAddress,
    readBarrier,
  };
  add("Dispatcher", dispatcherHandlers(dispatcher, leaderUpdates, parts.started), dispatcherRoles);
  const state = createCaState(parts);
  add("NodeCa", caHandlers({ state, signer, clock, random, startJoinProbe }), caRoles);
  const membership = raftMembershipHandlers({ raft, store, channels, random });
  add("RaftMembership", membership, raftMembershipRoles);
  const logs = { active: parts.logBroker, leaderAddress };
  add("Logs", logsHandlers(logs), logsRoles);
  add("LogBroker", logBrokerHandlers(logs), logBrokerRoles);
  parts.platform?.prepare(add);
  return () => {
    for (const service of added.splice(0)) server.remove(service);
  };
}
