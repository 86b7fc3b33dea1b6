import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";

type Endpoint = Pick<
  EndpointAssignment,
  "networkId" | "serviceId" | "serving" | "servesIfReachable"
>;

/**
 * Pure: the endpoints as one node uses them, with `serving` set for those that get its traffic. It leaves out what it
 * cannot reach, and uses the tasks of nodes that are down only if no other replica is left, because nobody watches
 * their health. If that leaves a service nothing, its probes may be wrong, and it follows the leader. So the last
 * backend goes only when both this node and the leader have lost it.
 */
export function usableEndpoints<T extends Endpoint>(
  endpoints: readonly T[],
  isUnreachable: (endpoint: T) => boolean,
): T[] {
  const poolOf = ({ networkId, serviceId }: T) => `${networkId}/${serviceId}`;
  const watched = endpoints.filter((endpoint) => endpoint.serving && !isUnreachable(endpoint));
  const watchedPools = new Set(watched.map(poolOf));
  const unwatched = endpoints.filter(
    (endpoint) =>
      endpoint.servesIfReachable && !watchedPools.has(poolOf(endpoint)) && !isUnreachable(endpoint),
  );
  const chosen = new Set([...watched, ...unwatched]);
  const servedPools = new Set([...chosen].map(poolOf));
  return endpoints.map((endpoint) => {
    const serving =
      chosen.has(endpoint) || (endpoint.serving && !servedPools.has(poolOf(endpoint)));
    return serving === endpoint.serving ? endpoint : { ...endpoint, serving };
  });
}
