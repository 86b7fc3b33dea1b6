import type { DatabaseTraits } from "../api/syntax/database.ts";
import { stackLabel } from "../api/syntax/stack-label.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import { targetOf } from "./mounts/managed-paths.ts";

/** A service's spec, or the parts of it that a task has. Without a mode, it does not count as a job. */
export type ClassifiableSpec = Pick<
  ServiceSpec,
  "task" | "annotations" | "replicatedJob" | "globalJob"
>;

/** Extracts the inputs of `classifyDatabase`. */
export function databaseTraitsOf(spec: ClassifiableSpec): DatabaseTraits {
  const {
    image = "",
    command = [],
    args = [],
    env = [],
    mounts = [],
    labels,
  } = spec.task?.container ?? {};
  return {
    stack: spec.annotations?.labels[stackLabel] ?? "",
    image,
    labels: { ...labels, ...spec.annotations?.labels },
    command: [...command, ...args],
    env,
    writablePaths: mounts
      .filter(({ type, readOnly }) => type !== "TMPFS" && !readOnly)
      .map(targetOf),
    explicitPaths: mounts
      .filter(({ type, source }) => type === "TMPFS" || source !== "")
      .map(targetOf),
    isJob: Boolean(spec.replicatedJob ?? spec.globalJob),
  };
}
