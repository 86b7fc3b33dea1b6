import { cidrsOverlap, parseCidr } from "../../base/cidr.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Network } from "../../gen/skep/Network.ts";
import { invalid } from "../../model/common-checks.ts";
import { isOverlay } from "../../model/networks/network-drivers.ts";
import { subnetsIn } from "../../model/networks/subnets.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isAllocated, planSubnets } from "../allocator/allocate-network.ts";
import { isPendingDelete } from "../common/resolve.ts";

/**
 * Refuses a new network that the allocator could not give its subnets, and that would stay useless. Throws
 * INVALID_ARGUMENT for an overlap, and RESOURCE_EXHAUSTED. Networks that are being removed free their subnets soon.
 */
export function checkSubnetsFree(view: StoreView, wanted: Pick<Network, "id" | "spec">): void {
  if (!isOverlay(wanted)) return;
  const others = [...view.all("network")].filter(
    (network) => isOverlay(network) && !isPendingDelete(network),
  );
  const taken: string[] = [];
  for (const { id, spec, ipam } of others) {
    for (const other of subnetsIn(ipam ?? spec?.ipam)) {
      const clash = subnetsIn(wanted.spec?.ipam).find((subnet) =>
        cidrsOverlap(parseCidr(subnet), parseCidr(other)),
      );
      if (clash !== undefined) {
        throw invalid(
          `subnet ${clash}`,
          `it overlaps with ${other} of network ${spec?.annotations?.name ?? id}`,
        );
      }
      taken.push(other);
    }
  }
  const plan = (network: typeof wanted) =>
    planSubnets(network, view.cluster(), taken, view.all("node"));
  // Networks that still wait for the allocator are served first.
  for (const network of others.filter((each) => !isAllocated(each))) {
    taken.push(...(plan(network) ?? []).map(({ subnet }) => subnet));
  }
  if (plan(wanted) !== undefined) return;
  throw new ClusterError(
    "RESOURCE_EXHAUSTED",
    `network ${wanted.spec?.annotations?.name}: the address pools of the cluster are used up; name a --subnet, or remove unused networks`,
  );
}
