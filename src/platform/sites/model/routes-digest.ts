import { digestOf } from "../../../base/json-digest.ts";
import { byText } from "../../../base/lists.ts";
import type { RouteAssignment } from "../../../gen/skep/RouteAssignment.ts";

/**
 * Identifies the routes of all services. It combines only the digests that the leader has put into the assignments, so
 * that the leader and a node of another version compute the same value.
 */
export function routesDigestOf(assignments: Iterable<RouteAssignment>): string {
  return digestOf(Array.from(assignments, ({ digest }) => digest ?? "").sort(byText));
}
