import { describeFeatures, hasFeature } from "../../model/features/features.ts";
import { needsOfTask } from "../../model/features/uses.ts";
import { type Filter, nodes } from "./filter.ts";

/** Checks that the node's version of Skep has the features that the task and its networks need. */
export const featuresFilter: Filter = {
  isFixed: true,
  appliesTo: (task) => needsOfTask(task).length > 0,
  check(task) {
    const needs = needsOfTask(task);
    return ({ node }) => needs.every((name) => hasFeature(node.description, name));
  },
  explain: (count, task) =>
    `Skep on ${nodes(count)} is too old for ${describeFeatures(needsOfTask(task))}`,
};
