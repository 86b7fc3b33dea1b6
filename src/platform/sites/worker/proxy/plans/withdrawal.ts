import type { EndpointAssignment } from "../../../../../gen/skep/EndpointAssignment.ts";

type Endpoints = ReadonlyMap<string, Pick<EndpointAssignment, "routed" | "serving">>;

/** Whether tasks only leave the rotation and none joins it, in which case the proxy needs no new network paths. */
export function isWithdrawal(before: Endpoints, after: Endpoints): boolean {
  return before !== after && hasExtraServing(before, after) && !hasExtraServing(after, before);
}

function hasExtraServing(endpoints: Endpoints, baseline: Endpoints): boolean {
  for (const [id, { routed, serving }] of endpoints) {
    if (routed && serving && !baseline.get(id)?.serving) return true;
  }
  return false;
}
