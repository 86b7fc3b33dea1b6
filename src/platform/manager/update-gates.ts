import type { UpdateGates } from "../../manager/orchestrator/update-gate.ts";
import { excusedSlots, releaseTermsOf } from "./releases/release-terms.ts";
import type { TaskAnswers } from "./traffic/task-answers.ts";
import { trafficGate } from "./traffic/traffic-gate.ts";

/** Without `answers`, updates are not judged by their traffic. */
export function updateGates(answers?: TaskAnswers, termsOf = releaseTermsOf): UpdateGates {
  return (view) => [
    { excusedSlots: (service, slots) => excusedSlots(termsOf(view, service)?.damage, slots) },
    ...(answers ? [trafficGate(answers, (service) => termsOf(view, service))] : []),
  ];
}
