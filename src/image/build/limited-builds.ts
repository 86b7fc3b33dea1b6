import { createHash } from "node:crypto";
import { ClusterError } from "../../base/errors.ts";
import { mayDownload } from "./dockerfile/context-paths.ts";
import type { BuildPlan, Step } from "./dockerfile/plan-stages.ts";

/**
 * Pure: the plan for a user who may only deploy `stack`, with cache mounts that belong to that stack. Throws
 * PERMISSION_DENIED for a step that would use the host's network, as buildah does for its own downloads.
 */
export function withLimits(plan: BuildPlan, stack: string): BuildPlan {
  const limited = (step: Step): Step => {
    const network = step.flags.find((flag) => /^--network(?!=(none|default)$)/.test(flag));
    if (network !== undefined) throw refusal(step, `RUN ${network}`, "leave the flag out");
    if (mayDownload(step)) {
      throw refusal(
        step,
        "ADD of what may be a URL",
        "download it with RUN, and use COPY for files",
      );
    }
    return { ...step, flags: step.flags.map((flag) => withOwnCache(flag, stack)) };
  };
  const stages = plan.stages.map((stage) => ({ ...stage, steps: stage.steps.map(limited) }));
  return { ...plan, stages };
}

// By now a mount begins with its type, and a cache has an id.
function withOwnCache(flag: string, stack: string): string {
  if (!flag.startsWith("--mount=type=cache,")) return flag;
  const own = (id: string) => createHash("sha256").update(`${stack}/${id}`).digest("hex");
  return flag.replace(/(?<=,id=)[^,]*/, own);
}

function refusal({ line }: Step, what: string, way: string): ClusterError {
  const message = `access denied: Dockerfile line ${line}: ${what} needs the right "admin"; ${way}`;
  return new ClusterError("PERMISSION_DENIED", message);
}
