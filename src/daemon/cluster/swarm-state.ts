import { splitHostPort } from "../../base/ip.ts";
import { defaultSwarmPort } from "../../model/defaults.ts";
import type { SwarmStateData } from "../../rest/backend/node-info.ts";
import { lockedText } from "./membership-errors.ts";
import type { NodeRunner } from "./node-runner.ts";

/** What `docker info` shows while this node does not run in a swarm. */
export function stateWithoutMember(status: {
  /** Why the node could not start or join; "" for no error. */
  readonly error: string;
  /** What a join that is under way waits for; undefined when there is none. */
  readonly joinWaitsFor: string | undefined;
  /** Whether the daemon tries to start the node again. */
  readonly isRetried: boolean;
}): SwarmStateData {
  const isJoining = status.joinWaitsFor !== undefined;
  const error = status.error || (status.joinWaitsFor ?? "");
  const stateIfNoError = isJoining ? "pending" : "inactive";
  return {
    state: status.error !== "" ? "error" : stateIfNoError,
    manager: false,
    nodeId: "",
    nodeAddress: "",
    error:
      error !== "" && status.isRetried ? `${error}; this is tried again until it works` : error,
    remoteManagers: [],
  };
}

/** What `docker info` shows of this node in its swarm. `isJoining` is true until the join has ended. */
export function stateOfMember(member: NodeRunner, isJoining: boolean): SwarmStateData {
  const { advertiseAddress, nodeId } = member.state;
  const nodeAddress = splitHostPort(advertiseAddress, defaultSwarmPort).host;
  if (member.isLocked) {
    const hidden = { manager: false, nodeId: "", remoteManagers: [] };
    return { ...hidden, state: "locked", nodeAddress, error: lockedText };
  }
  const manager = member.manager() !== undefined;
  const isActive = manager || member.registered || !isJoining;
  const stateIfAccepted = isActive ? "active" : "pending";
  return {
    state: member.refusal !== "" ? "error" : stateIfAccepted,
    manager,
    nodeId,
    nodeAddress,
    error: member.refusal || (member.worker()?.historyConflict?.text ?? ""),
    remoteManagers: member.peers(),
  };
}
