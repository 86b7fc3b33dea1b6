import type { BuildContext } from "./build-context.ts";
import { mountedPaths } from "./dockerfile/mounts.ts";
import type { BuildPlan, Step } from "./dockerfile/plan-stages.ts";

/**
 * A digest for each RUN that reads what buildah's cache does not compare in all versions: mounted files and heredocs.
 * The files of another stage are not known yet, so they count as changed with the context and with `inputs`, which is
 * all else that stages depend on.
 */
export async function digestInputs(
  plan: BuildPlan,
  context: BuildContext,
  inputs: string,
): Promise<Map<Step, string>> {
  const digests = new Map<Step, string>();
  for (const step of plan.stages.flatMap(({ steps }) => steps)) {
    if (step.keyword !== "RUN") continue;
    const paths = mountedPaths(step);
    if ([...step.sources.values()].some(({ kind }) => kind === "stage")) {
      digests.set(step, await context.digest(["."], inputs));
    } else if (paths.length > 0 || step.heredocs.length > 0) {
      digests.set(step, await context.digest(paths, step.heredocs.join("\n")));
    }
  }
  return digests;
}
