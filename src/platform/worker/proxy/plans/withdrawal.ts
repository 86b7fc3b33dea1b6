import type { EndpointAssignment } from "../../../../gen/skep/EndpointAssignment.ts";

type Endpoints = ReadonlyMap<string, Pick<EndpointAssignment, "routed" | "serving">>;

/** Pure: whether routed tasks leave the rotation, and none joins it. The proxy then needs no new way through the network. */
export function isWithdrawal(before: Endpoints, after: Endpoints): boolean {
  return before !== after && hasOthers(before, after) && !hasOthers(after, before);
}

function hasOthers(these: Endpoints, those: Endpoints): boolean {
  for (const [id, { routed, serving }] of these) {
    if (routed && serving && !those.get(id)?.serving) return true;
  }
  return false;
}
