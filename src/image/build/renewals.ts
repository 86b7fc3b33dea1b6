import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BuildRequest } from "../../model/images/build-request.ts";
import type { BuildPlan, Stage, Step } from "./dockerfile/plan-stages.ts";

/** It is removed from the result. */
export const renewalLabel = "skep.renewal";

/**
 * Begins each stage that was ever built without the cache with a label that names the latest such build, so that older
 * layers no longer match. Before 1.41, buildah would go back to the oldest ones in the next build. `folder` keeps these
 * names, and `buildName` is that of this build. The label also keeps the layers of a limited build apart.
 */
export async function withRenewals(
  plan: BuildPlan,
  {
    noCache,
    noCacheStages,
    limitedTo = "",
  }: Pick<BuildRequest, "noCache" | "noCacheStages" | "limitedTo">,
  folder: string,
  buildName: string,
): Promise<BuildPlan> {
  const stages: Stage[] = [];
  for (const stage of plan.stages) {
    const [from, ...rest] = stage.steps;
    const file = join(folder, identityOf(stage) + limitedTo);
    const isNamed = noCacheStages.some((name) => name.toLowerCase() === stage.name);
    const isRenewed = (noCache || isNamed) && rest.some(({ keyword }) => keyword === "RUN");
    if (isRenewed) {
      await mkdir(folder, { recursive: true });
      await writeFile(file, buildName);
    }
    const name = isRenewed ? buildName : await readFile(file, "utf8").catch(() => "");
    if (from === undefined || name + limitedTo === "") {
      stages.push(stage);
      continue;
    }
    const label = labelStep(from, `${name}${limitedTo && `.${limitedTo}`}`);
    stages.push({ ...stage, steps: [from, label, ...rest] });
  }
  return { ...plan, stages };
}

/**
 * Pure: ends each stage that a RUN mounts with a step that changes no file. If the last step of a stage comes from the
 * cache, buildah 1.28 mounts the files from before that step.
 */
export function withMountedStagesClosed(plan: BuildPlan): BuildPlan {
  const sources = plan.stages
    .flatMap(({ steps }) => steps.filter(({ keyword }) => keyword === "RUN"))
    .flatMap((step) => [...step.sources.values()]);
  const mounted = new Set(sources.flatMap(({ kind, name }) => (kind === "stage" ? name : [])));
  const stages = plan.stages.map((stage) => {
    const last = stage.steps.at(-1);
    if (last === undefined || !mounted.has(stage.name)) return stage;
    return { ...stage, steps: [...stage.steps, labelStep(last, "mounted")] };
  });
  return { ...plan, stages };
}

function labelStep({ line }: Step, value: string): Step {
  const operands = `${renewalLabel}=${value}`;
  return {
    keyword: "LABEL",
    flags: [],
    operands,
    heredocs: [],
    line,
    sources: new Map(),
    isAdded: true,
  };
}

// A stage stays the same while later steps are edited. One with another first RUN has no layer of RUN in common with it.
function identityOf({ steps }: Stage): string {
  const [base] = steps[0]?.sources.values() ?? [];
  const run = steps.find(({ keyword }) => keyword === "RUN");
  return createHash("sha256")
    .update(JSON.stringify([base?.name, run?.operands]))
    .digest("hex");
}
