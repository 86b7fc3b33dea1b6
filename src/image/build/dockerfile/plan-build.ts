import { ClusterError } from "../../../base/errors.ts";
import type { BuildPlan, PlanOptions } from "./plan.ts";

/** Plans the build of a Dockerfile. Throws INVALID_ARGUMENT with the line, and the errors of `resolveImage`. */
export async function planBuild(_text: string, _options: PlanOptions): Promise<BuildPlan> {
  throw new ClusterError("UNIMPLEMENTED", "Dockerfiles cannot be planned yet");
}
