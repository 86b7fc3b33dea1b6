import { routesIn } from "../../api/syntax/service-labels.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { needsFileSharing } from "../mounts/file-volumes.ts";
import { hasComposeSemantics } from "../mounts/managed-paths.ts";
import { baselineFeatures } from "./baseline.ts";

/** A capability that the previous release lacks, and that it would be harmful for its nodes to ignore. */
export interface Feature {
  /** Never rename it: nodes report it, and it is stored on disk. */
  readonly name: string;
  /** What messages call it. */
  readonly title: string;
  /** Whether the task's node must have the feature too. */
  readonly isNeededBy?: (task: Task) => boolean;
}

export const routeInheritance: Feature = {
  name: "route-inheritance",
  title: "inherited logins and address lists of routes",
  // A node that does not know these values takes the whole label for malformed.
  isNeededBy: ({ serviceAnnotations }) =>
    /,\s*(allow|deny|rate)=off\b/.test(routesIn(serviceAnnotations?.labels) ?? ""),
};

export const detachedRuns: Feature = {
  name: "detached-runs",
  title: "detached one-off commands",
  // A node without it would never start the command, and a leader would remove its task.
  isNeededBy: ({ spec }) => spec?.oneOff?.isDetached === true,
};

export const fileSharing: Feature = {
  name: "file-sharing",
  title: "project files that jobs and read-only mounts share",
  isNeededBy: needsFileSharing,
};

export const persistentFolders: Feature = {
  name: "persistent-folders",
  title: "volumes that Skep adds to a service of Swarm's commands",
  // A node without it would start the task without the data in those volumes.
  isNeededBy: ({ spec, kept }) => Boolean(kept?.volumes.length) && !hasComposeSemantics(spec),
};

export const alertReceivers: Feature = {
  name: "alert-receivers",
  title: "receivers for some stacks or severities",
};

/** The features that are newer than the previous release. After a release, their names move to the baseline. */
export const features: readonly Feature[] = [
  routeInheritance,
  detachedRuns,
  fileSharing,
  persistentFolders,
  alertReceivers,
];

/** The names that this version reports, and accepts in stored data. */
export const featureNames: readonly string[] = [
  ...baselineFeatures,
  ...features.map(({ name }) => name),
];

export function hasFeature(description: NodeDescription | null, name: string): boolean {
  return description?.features.includes(name) ?? false;
}

/** The names of the features that a node must have to run the task. */
export function requiredFeaturesOfTask(task: Task, table = features): string[] {
  return table.filter(({ isNeededBy }) => isNeededBy?.(task)).map(({ name }) => name);
}

/** Why this version must not load data that depends on these features; undefined if it may. */
export function unsupportedFeaturesReason(names: readonly string[]): string | undefined {
  const unknown = names.filter((name) => !featureNames.includes(name));
  if (unknown.length === 0) return undefined;
  return `depends on ${describeFeatures(unknown)}, which only a newer version of Skep has`;
}

/** The titles of features, for messages. */
export function describeFeatures(names: readonly string[]): string {
  const titleOf = (name: string) => features.find((feature) => feature.name === name)?.title;
  return names.map((name) => titleOf(name) ?? `"${name}"`).join(", ");
}
