import { addressOf } from "../../base/ip.ts";
import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import type { Forwarding } from "../../overlay/state/network-state.ts";

/**
 * Pure: whose connections a stopped task passes on, and to whom. A serving task of its slot gets all of them, because
 * clients may have meant that member of the service.
 */
export function forwardingOf(
  stopped: EndpointAssignment,
  endpoints: Iterable<EndpointAssignment>,
): Forwarding {
  const { networkId, serviceId, slot, nodeId, forwarding } = stopped;
  const neighbours = [...endpoints].filter((one) => one.networkId === networkId);
  const serving = neighbours.filter((one) => one.serving && one.serviceId === serviceId);
  const successors = serving.filter(
    (one) => one.slot === slot && (slot > 0 || one.nodeId === nodeId),
  );
  return {
    from: addressesOf(neighbours.filter((one) => forwarding?.nodeIds.includes(one.nodeId))),
    to: addressesOf(successors.length > 0 ? successors : serving),
  };
}

function addressesOf(endpoints: readonly EndpointAssignment[]): string[] {
  const all = endpoints.flatMap(({ address, address6 }) =>
    address6 ? [address, address6] : address,
  );
  return all.map(addressOf).sort();
}
