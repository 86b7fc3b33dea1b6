import type { EndpointAssignment } from "../../gen/skep/EndpointAssignment.ts";
import { usableEndpoints } from "../../model/networks/usable-endpoints.ts";
import type { AssignmentSet } from "../agent/assignment-set.ts";
import type { Verdict } from "./health.ts";
import { isBackend } from "./plan-checks.ts";

/** The assignments as load balancers, DNS and the proxy use them. */
export type UsableSet = AssignmentSet & {
  /** The ids of the endpoints that only small packets reach. */
  readonly behindLowMtu?: ReadonlySet<string>;
  /** The ids of the endpoints that nothing reaches. */
  readonly silent?: ReadonlySet<string>;
};

/** Pure. It returns `set` itself if nothing differs. */
export function usableSet(
  set: AssignmentSet,
  verdictOf: (endpoint: EndpointAssignment) => Verdict,
): UsableSet {
  const given = [...set.endpoint.values()];
  if (!given.some((one) => one.servesIfReachable || verdictOf(one) !== "open")) return set;
  const behindLowMtu = new Set(
    given.flatMap((one) => (verdictOf(one) === "low-mtu" ? one.id : [])),
  );
  // TCP works with small segments, so such a backend is better than a silent one, and worse than any other.
  const poolOf = ({ networkId, serviceId }: EndpointAssignment) => `${networkId}/${serviceId}`;
  const open = new Set(
    given.filter((one) => isBackend(one) && verdictOf(one) === "open").map(poolOf),
  );
  const usable = usableEndpoints(given, (one) => {
    // Standalone containers do not stand in for each other.
    if (one.serviceId === "") return false;
    return behindLowMtu.has(one.id) ? open.has(poolOf(one)) : verdictOf(one) === "silent";
  });
  const silent = new Set(given.flatMap((one) => (verdictOf(one) === "silent" ? one.id : [])));
  return { ...set, behindLowMtu, silent, endpoint: new Map(usable.map((one) => [one.id, one])) };
}
