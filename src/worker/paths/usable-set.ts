import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import { usableEndpoints } from "../../model/networks/usable-endpoints.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";

/** Pure: the assignments as load balancers, DNS and the proxy use them. It is `set` itself if nothing differs. */
export function usableSet(
  set: AssignmentSet,
  isUnreachable: (endpoint: EndpointAssignment) => boolean,
): AssignmentSet {
  const given = [...set.endpoint.values()];
  if (!given.some((one) => one.servesIfReachable || isUnreachable(one))) return set;
  const usable = usableEndpoints(given, isUnreachable);
  return { ...set, endpoint: new Map(usable.map((one) => [one.id, one])) };
}
