import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { majorityOf, missingManagersOf, namesOf, votersOf } from "./node-problems.ts";
import { problemOf, swarmSubject } from "./problem.ts";
import { unexpectedAbsences } from "./silences.ts";

/** Reports unreachable managers. Having only one or two managers is the user's choice, and is not reported. */
export function quorumProblems(view: StoreView, nowMs: number): Problem[] {
  const [voters, missing] = [votersOf(view), missingManagersOf(view)];
  if (missing.length === 0) return [];
  const counts = `${voters.length - missing.length} of ${voters.length} managers are reachable`;
  const text = `the quorum is at risk: ${counts}, and the swarm needs ${majorityOf(voters)}; missing: ${namesOf(missing)}`;
  // The problem may be hours old when a further manager fails. A stage starts the alert delay anew.
  const { length } = unexpectedAbsences(view, nowMs);
  const exceedsSilence = length > 0 && length < missing.length;
  return [
    { ...problemOf(swarmSubject, "quorum", text), ...(exceedsSilence && { stage: "unplanned" }) },
  ];
}
