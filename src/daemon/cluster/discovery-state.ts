import { splitHostPort } from "../../base/ip.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { ManagerAddress } from "../../rpc/discovery/announcement.ts";
import type { DiscoveryState } from "../../rpc/discovery/discovery-loop.ts";

/** Everything that a node has recorded about the other nodes. */
export interface RecordedCluster {
  readonly nodeId: string;
  /** The node's previous "host:port", if it has moved recently. */
  readonly movedFrom: string | undefined;
  readonly hasSession: boolean;
  /** The managers, as the leader has last sent them. */
  readonly managers: readonly ManagerAddress[];
  /** The data path addresses of the nodes that share a network with this one. */
  readonly dataPathAddresses: readonly string[];
  readonly outdated: DiscoveryState["outdated"];
  /** Undefined unless a manager runs on this node. */
  readonly manager:
    | {
        readonly hasLeader: boolean;
        readonly members: readonly ManagerAddress[];
        readonly nodes: readonly Node[];
      }
    | undefined;
}

/** Decides whether a node must search, and where. Without a leader it tries all hosts, and otherwise the missing ones. */
export function discoveryStateOf(cluster: RecordedCluster): DiscoveryState {
  const { nodeId, movedFrom, hasSession, manager } = cluster;
  const isCutOff = !hasSession || manager?.hasLeader === false;
  const managers = distinct([...(manager?.members ?? []), ...cluster.managers]);
  const others = manager?.nodes.filter(({ id }) => id !== nodeId) ?? [];
  const isIncomplete = isCutOff || others.some(isMissing);
  const hostsOf = (ips: readonly string[], isMissingHost: boolean) =>
    ips.map((ip) => ({ ip, isMissing: isCutOff || isMissingHost }));
  const hosts = [
    // Another node may have this one's previous address now.
    ...hostsOf(movedFrom === undefined ? [] : [hostOf(movedFrom)], true),
    ...hostsOf(
      managers.map(({ address }) => hostOf(address)),
      false,
    ),
    ...hostsOf(cluster.dataPathAddresses, false),
    ...others.flatMap((node) => hostsOf(ipsOf(node), isMissing(node))),
  ];
  return { managers, hosts, isIncomplete, outdated: cluster.outdated };
}

function isConnected({ status }: Node): boolean {
  return status?.state === "READY_NODE";
}

function isMissing(node: Node): boolean {
  return !isConnected(node) || node.managerStatus?.reachability === "UNREACHABLE";
}

function ipsOf({ status, description }: Node): string[] {
  return [status?.addr ?? "", description?.dataPathAddress ?? ""];
}

function hostOf(address: string): string {
  return splitHostPort(address, 0).host;
}

function distinct(managers: readonly ManagerAddress[]): ManagerAddress[] {
  const byKey = new Map(
    managers.map(({ nodeId, address }) => [`${nodeId} ${address}`, { nodeId, address }]),
  );
  return [...byKey.values()];
}
