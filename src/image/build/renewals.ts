import { createHash } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BuildRequest } from "../../model/images/build-request.ts";
import type { BuildPlan, Stage } from "./dockerfile/plan-stages.ts";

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
    const operands = `${renewalLabel}=${name}${limitedTo && `.${limitedTo}`}`;
    const label = {
      ...from,
      keyword: "LABEL",
      flags: [],
      operands,
      sources: new Map(),
      isAdded: true,
    };
    stages.push({ ...stage, steps: [from, label, ...rest] });
  }
  return { ...plan, stages };
}

// A stage stays the same while later steps are edited. One with another first RUN has no layer of RUN in common with it.
function identityOf({ steps }: Stage): string {
  const [base] = steps[0]?.sources.values() ?? [];
  const run = steps.find(({ keyword }) => keyword === "RUN");
  return createHash("sha256")
    .update(JSON.stringify([base?.name, run?.operands]))
    .digest("hex");
}
