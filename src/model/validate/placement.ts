import type { Placement } from "../../gen/skep/Placement.ts";
import { checkInteger, invalid } from "../common-checks.ts";
import { isPlainAttribute, parseConstraint } from "../constraint.ts";
import { spreadLabel } from "../spread-label.ts";

/** Validates constraints, preferences and the limit of tasks for each node. */
export function checkPlacement(placement: Placement | null): void {
  if (!placement) return;
  for (const text of placement.constraints) parseConstraint(text);
  for (const { spread } of placement.preferences) {
    const descriptor = spread?.descriptor ?? "";
    if (spreadLabel(descriptor) === undefined && !isPlainAttribute(descriptor)) {
      throw invalid(
        `placement-pref "${descriptor}"`,
        "write it as spread=node.labels.KEY or spread=engine.labels.KEY",
      );
    }
  }
  checkInteger("replicas-max-per-node", placement.maxReplicasPerNode, 0, Number.MAX_SAFE_INTEGER);
}
