import { sshIn } from "../../api/syntax/ssh-label.ts";
import type { BeaconJson, ManagerAddressJson } from "../../api/wire/link.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { SwarmStateData } from "../../rest/backend/node-info.ts";
import type { NodeRunner } from "./node-runner.ts";

/** Further managers and longer labels are left out, so that a beacon fits into one frame. */
const managersMax = 15;
const addressLengthMax = 400;
/** An ordinary election is no reason for a client to go elsewhere. */
const electionMs = 3000;

/** What this node tells remote clients of itself. */
export function beaconOf(member: NodeRunner | undefined, swarm: SwarmStateData): BeaconJson {
  const view = member?.manager()?.store.view();
  const raft = member?.raftStatus();
  const managers = view
    ? [...view.all("node")].filter(({ spec }) => spec?.desiredRole === "MANAGER").map(addressOf)
    : swarm.remoteManagers.map(({ nodeId, address }) => ({
        NodeID: nodeId,
        Addr: address,
        SSH: "",
        Down: false,
      }));
  const otherRole = swarm.state === "active" ? "worker" : "idle";
  return {
    ClusterID: member?.state.clusterId ?? "",
    NodeID: member?.state.nodeId ?? "",
    Role: view ? "manager" : swarm.state === "inactive" ? "none" : otherRole,
    HasLeader: raft !== undefined && (raft.leaderId !== 0 || raft.leaderlessMs < electionMs),
    Managers: managers.slice(0, managersMax),
  };
}

function addressOf({ id, spec, status, managerStatus }: Node): ManagerAddressJson {
  const ssh = sshIn(spec?.annotations?.labels) ?? "";
  return {
    NodeID: id,
    Addr: managerStatus?.addr || (status?.addr ?? ""),
    SSH: ssh.length > addressLengthMax ? "" : ssh,
    Down: managerStatus?.reachability === "UNREACHABLE",
  };
}
