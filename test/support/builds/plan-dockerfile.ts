import type { BuildPlan, PlanOptions } from "../../../src/builder/dockerfile/plan.ts";
import { planBuild } from "../../../src/builder/dockerfile/plan-build.ts";
import { parseReference } from "../../../src/image/reference.ts";

/** Plans a Dockerfile on amd64. Each image exists, has the id `<NAME>`, and has the settings that `images` gives it. */
export function planDockerfile(
  text: string,
  options: Partial<PlanOptions> = {},
  images: Readonly<Record<string, object>> = {},
): Promise<BuildPlan> {
  const buildPlatform = { os: "linux", architecture: "amd64" };
  return planBuild(text, {
    ...{ target: "", buildArgs: {}, labels: {}, contexts: new Map() },
    ...{ buildPlatform, targetPlatform: undefined },
    async resolveImage(name, platform = buildPlatform) {
      parseReference(name);
      const config = images[name] ?? { Env: ["PATH=/bin"] };
      return { id: `<${name}>`, rawConfig: { ...platform, config, rootfs: { diff_ids: [] } } };
    },
    ...options,
  });
}
