import type { Task } from "../../gen/skep/Task.ts";
import { offersOf, requirements } from "../../model/containers/privileges/requirements.ts";
import { privilegesOf } from "../../model/containers/privileges/task-privileges.ts";
import { type Filter, formatNodeCount } from "./filter.ts";

/** Check that the node allows the task's privileges, and has its devices. */
export const privilegeFilters: readonly Filter[] = requirements.map((requirement) => ({
  isFixed: true,
  appliesTo: (task) => requirement.isNeeded(requestedBy(task)),
  check(task) {
    const requested = requestedBy(task);
    return ({ node }) => requirement.isMet(requested, offersOf(node.description));
  },
  explain: (count, task) =>
    `${requirement.describeUnmet(requestedBy(task))} on ${formatNodeCount(count)}`,
}));

function requestedBy(task: Task) {
  return privilegesOf(task.spec?.container);
}
