import type { Clock } from "../../base/clock.ts";
import type { Random } from "../../base/random.ts";
import { makeCluster, type NewCluster } from "../../manager/cluster-init.ts";
import type { InitSwarmOptions } from "../../rest/backend.ts";
import type { ChosenAddresses } from "../config/addresses.ts";
import type { MemberState } from "../state/member-file.ts";

/** Creates a cluster with this node as its first manager, and the content of the node's member file. */
export function newCluster(
  options: InitSwarmOptions & { readonly routes: readonly string[] },
  addresses: ChosenAddresses,
  { clock, random }: { readonly clock: Clock; readonly random: Random },
): { readonly bootstrap: NewCluster; readonly state: MemberState } {
  const bootstrap = makeCluster(
    {
      address: addresses.advertiseAddress,
      availability: options.availability,
      spec: options.spec,
      addressPools: options.addressPools,
      subnetSize: options.subnetSize,
      vxlanPort: options.dataPathPort,
      routes: options.routes,
    },
    { random, nowMs: clock.now() },
  );
  const { identity, raftId } = bootstrap;
  return {
    bootstrap,
    state: {
      formatVersion: 1,
      nodeId: identity.nodeId,
      clusterId: identity.clusterId,
      ...addresses,
      raftId,
      managers: [addresses.advertiseAddress],
      isBeginning: true, // until this manager leads: before that the log does not hold the cluster
    },
  };
}
