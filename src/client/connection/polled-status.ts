import { sshIn } from "../../api/syntax/ssh-label.ts";
import type { LinkStatusJson } from "../../api/wire/link.ts";
import type { Api } from "../routes/api.ts";
import { ignoring } from "../routes/api-error.ts";
import type { KnownCluster } from "./endpoint.ts";

export type StatusApi = Pick<Api<unknown, never>, "system" | "nodes">;

/** The placeholder for a daemon whose status is not available. */
export const unknownLinkStatus: LinkStatusJson = {
  ClusterID: "",
  NodeID: "",
  Role: "idle",
  HasLeader: false,
  Managers: [],
};

/** Assembles a link status from /info and /nodes, for dockerd or a daemon behind a proxy that drops upgrades. */
export async function pollLinkStatus(
  api: StatusApi,
  known: KnownCluster | undefined,
  signal: AbortSignal,
): Promise<LinkStatusJson> {
  const ignoreRefusal = ignoring(401, 403, 404, 500, 503);
  const swarm = (await api.system.info({ signal }).catch(ignoreRefusal))?.Swarm;
  if (swarm === undefined) return unknownLinkStatus;
  const { NodeID, LocalNodeState: state, ControlAvailable: isManager, Cluster } = swarm;
  const nodes =
    isManager && !swarm.Error ? await api.nodes.list({ signal }).catch(ignoreRefusal) : [];
  // A worker or leaderless manager does not report its cluster ID, so recognize the cluster by its managers.
  const peers = [NodeID, ...(swarm.RemoteManagers ?? []).map((manager) => manager.NodeID)];
  const isKnown = known?.managers.some(({ nodeId }) => peers.includes(nodeId));
  const memberRole = state === "active" ? "worker" : "idle";
  const nonManagerRole = state === "inactive" ? "none" : memberRole;
  return {
    ClusterID: Cluster?.ID || (known && isKnown ? known.id : ""),
    NodeID,
    Role: isManager ? "manager" : nonManagerRole,
    HasLeader: Boolean(nodes?.length),
    Managers: (nodes ?? [])
      .filter(({ Spec }) => Spec.Role === "manager")
      .map(({ ID, Spec, Status, ManagerStatus }) => ({
        NodeID: ID,
        Addr: ManagerStatus?.Addr ?? Status.Addr ?? "",
        SSH: sshIn(Spec.Labels) ?? "",
        Down: ManagerStatus?.Reachability === "unreachable",
      })),
  };
}
