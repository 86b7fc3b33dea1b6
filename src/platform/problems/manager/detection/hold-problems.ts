import { heldText } from "../../../../api/syntax/held-text.ts";
import { utcTimeText } from "../../../../base/utc-time.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { heldIn } from "../../../../manager/recovery/hold.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** Reports what a restored swarm holds, and what the repository shows of the original. */
export function holdProblems(view: StoreView): Problem[] {
  const held = heldIn(view);
  if (held === undefined) return [];
  const wroteAt = view.cluster()?.repository?.status?.originalWroteAt;
  const clauses = [
    `this swarm was restored from a backup, and holds ${heldText(held.jobs, held.alerts, held.heartbeat)}, because the original may still run`,
    wroteAt &&
      `the original was last seen writing to the repository at ${utcTimeText(timestampMs(wroteAt))}`,
    'if the original is gone, run "skep swarm resume"',
  ];
  return [problemOf(swarmSubject, "held", clauses.filter(Boolean).join("; "))];
}
