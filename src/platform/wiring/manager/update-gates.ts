import type { UpdateGates } from "../../../manager/orchestrator/update-gate.ts";
import { excusedSlots, releaseTermsOf } from "../../deploys/manager/releases/release-terms.ts";
import type { TaskTraffic } from "../../sites/manager/traffic/task-traffic.ts";
import { trafficGate } from "../../sites/manager/traffic/traffic-gate.ts";

/**
 * The platform's checks on rolling updates. The HTTP error rate is only checked if `traffic` is given.
 * `termsOf` returns the conditions that the current release sets for a service's update.
 */
export function updateGates(traffic?: TaskTraffic, termsOf = releaseTermsOf): UpdateGates {
  return (view) => [
    // `damage` records what was already broken before the release, which must not fail the update.
    { toleratedSlots: (service, slots) => excusedSlots(termsOf(view, service)?.damage, slots) },
    ...(traffic ? [trafficGate(traffic, (service) => termsOf(view, service))] : []),
  ];
}
