import type { NetworkJson } from "../../../api/wire/network.ts";
import type { SubnetUsage } from "../../../gen/skep/SubnetUsage.ts";
import { subnetUsage } from "../../../model/networks/subnet-usage.ts";
import type { ContainerData } from "../../backend/containers.ts";
import type { LocalNetworkData } from "../../backend/networks.ts";
import { clusterGet } from "../../http/http-error.ts";
import type { RestContext } from "../../http/request.ts";
import type { FoundNetwork } from "./find-network.ts";

type Status = Pick<NetworkJson, "Status">;

/**
 * The address counts of a network (API 1.52). Only the leader can count those of a swarm network, so they are omitted
 * on workers.
 */
export async function networkStatus(
  { backend, identity }: RestContext,
  { kind, network }: FoundNetwork,
  containers: readonly ContainerData[],
): Promise<Status> {
  // The counts include other stacks' containers, which deployers do not see.
  if (!identity?.Rights.some((right) => right === "admin" || right === "read")) return {};
  if (kind === "local") return statusJson(localUsage(network, containers));
  if (!backend.node.swarmState().manager) return {};
  const call = backend.cluster.getNetwork({ ref: network.id, withUsage: true });
  const { usage } = await clusterGet("network", network.id, call);
  return usage.length === 0 ? {} : statusJson(usage);
}

function localUsage(
  network: LocalNetworkData,
  containers: readonly ContainerData[],
): SubnetUsage[] {
  const assigned = containers
    .filter(({ state }) => state === "running" || state === "paused")
    .flatMap(({ networks }) => networks)
    .filter(({ networkId }) => networkId === network.id)
    .flatMap(({ address, address6 = "" }) => [address, address6]);
  return network.ipam
    .filter(({ subnet }) => subnet !== "")
    .map(({ subnet, gateway, ipRange = "", reserved = {} }) =>
      subnetUsage({ subnet, gateway, range: ipRange, reserved }, assigned),
    );
}

function statusJson(usage: readonly SubnetUsage[]): Status {
  const subnets = usage.map(({ subnet, used, available }) => [
    subnet,
    { IPsInUse: used, DynamicIPsAvailable: available },
  ]);
  return { Status: { IPAM: { Subnets: Object.fromEntries(subnets) } } };
}
