import {
  describeFeatures,
  hasFeature,
  requiredFeaturesOfTask,
} from "../../model/features/features.ts";
import { type Filter, formatNodeCount } from "./filter.ts";

/** Checks that the node's version of Skep has the features that the task needs. */
export const featuresFilter: Filter = {
  isFixed: true,
  appliesTo: (task) => requiredFeaturesOfTask(task).length > 0,
  check(task) {
    const needs = requiredFeaturesOfTask(task);
    return ({ node }) => needs.every((name) => hasFeature(node.description, name));
  },
  explain: (count, task) =>
    `Skep on ${formatNodeCount(count)} is too old for ${describeFeatures(requiredFeaturesOfTask(task))}`,
};
