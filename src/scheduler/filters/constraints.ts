import { isClusterError } from "../../base/errors.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { type Constraint, matchesConstraints, parseConstraint } from "../../model/constraint.ts";
import { type Filter, nodes } from "./filter.ts";
import { pinOf } from "./pin.ts";

/** Checks the placement constraints. */
export const constraintsFilter: Filter = {
  isFixed: true,
  appliesTo: (task) =>
    (task.spec?.placement?.constraints.length ?? 0) > 0 && !pinOf(task)?.waivesConstraints,
  check(task) {
    const constraints = read(task);
    if (constraints === undefined) return () => false;
    return (info) => matchesConstraints(constraints, info.node);
  },
  explain: (count) => `scheduling constraints not satisfied on ${nodes(count)}`,
};

/** Undefined for a constraint that cannot be parsed. The control API rejects such specs. */
function read(task: Task): readonly Constraint[] | undefined {
  try {
    return (task.spec?.placement?.constraints ?? []).map(parseConstraint);
  } catch (error) {
    if (isClusterError(error, "INVALID_ARGUMENT")) return undefined;
    throw error;
  }
}
