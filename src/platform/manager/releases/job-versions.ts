import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../../gen/skep/TaskSpec.ts";
import { hasContainerOf } from "./last-run.ts";

/**
 * Whether the spec that `skep env` gives a run-once service differs from its last run in more than that command
 * changes, as after a rollback or a failed deploy.
 */
export function isOtherVersion(
  lastRun: TaskSpec | null,
  current: ServiceSpec | null,
  next: ServiceSpec,
): boolean {
  return !hasContainerOf(withChange(lastRun, current?.task, next.task), current);
}

// Gives the last run the current spec's image and variables wherever the command replaces them anyway.
function withChange(
  lastRun: TaskSpec | null,
  current: TaskSpec | null | undefined,
  next: TaskSpec | null,
): TaskSpec | null {
  const [ran, from, to] = [lastRun?.container, current?.container, next?.container];
  if (!lastRun || !ran || !from || !to) return lastRun;
  const nameOf = (entry: string) => entry.replace(/=.*/s, "");
  const differing = (a: readonly string[], b: readonly string[]) =>
    [...a, ...b].filter((entry) => a.includes(entry) !== b.includes(entry)).map(nameOf);
  const replaced = new Set(differing(from.env, to.env));
  const env = differing(ran.env, from.env).every((name) => replaced.has(name)) ? from.env : ran.env;
  return {
    ...lastRun,
    container: { ...ran, env, image: from.image === to.image ? ran.image : from.image },
  };
}
