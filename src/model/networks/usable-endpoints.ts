import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";

type Endpoint = Pick<
  EndpointAssignment,
  "networkId" | "serviceId" | "serving" | "servesIfReachable"
>;

/**
 * Pure: the endpoints as one node uses them, with `serving` set for those that get its traffic. It leaves out what it
 * cannot reach. If that leaves a service nothing, its probes may be wrong, and it follows the leader. So the last
 * backend goes only when both this node and the leader have lost it.
 */
export function usableEndpoints<T extends Endpoint>(
  endpoints: readonly T[],
  isUnreachable: (endpoint: T) => boolean,
): T[] {
  const poolOf = ({ networkId, serviceId }: T) => `${networkId}/${serviceId}`;
  const reached = new Set(
    endpoints.filter((one) => (one.serving || one.servesIfReachable) && !isUnreachable(one)),
  );
  const served = new Set([...reached].map(poolOf));
  return endpoints.map((one) => {
    const serving = reached.has(one) || (one.serving && !served.has(poolOf(one)));
    return serving === one.serving ? one : { ...one, serving };
  });
}
