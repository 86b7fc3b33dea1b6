import { checkSyntax } from "./check-syntax.ts";
import { type Instruction, parseDockerfile, parseError } from "./instructions.ts";
import { type BuildPlan, type Source, type Stage, type Step, stepOf } from "./plan-stages.ts";

/**
 * Pure: makes the ONBUILD instructions of each base steps of the stage that runs them, so that they are checked and
 * rewritten like all others. Buildah runs no trigger itself. `ofImages` has those of base images, and `version` is
 * buildah's. Throws INVALID_ARGUMENT with the line of FROM.
 */
export function withTriggerSteps(
  plan: BuildPlan,
  ofImages: ReadonlyMap<Source, readonly string[]>,
  version: string,
): BuildPlan {
  const stages = plan.stages.map((stage, index): Stage => {
    const [from, ...rest] = stage.steps;
    const [base] = from?.sources.values() ?? [];
    if (from === undefined || base === undefined) return stage;
    const earlier = plan.stages.slice(0, index);
    const texts = ofImages.get(base) ?? declaredBy(earlier.find(({ name }) => name === base.name));
    const triggers = parseDockerfile(texts.join("\n")).instructions.map((instruction) =>
      triggerStep({ ...instruction, line: from.line }, earlier, version),
    );
    const isTarget = index === plan.stages.length - 1;
    const own = rest.filter(({ keyword }) => isTarget || keyword !== "ONBUILD");
    return { ...stage, steps: [from, ...triggers, ...own] };
  });
  return { ...plan, stages };
}

function declaredBy(stage: Stage | undefined): string[] {
  return (stage?.steps ?? [])
    .filter(({ keyword }) => keyword === "ONBUILD")
    .map(({ operands, heredocs }) => [operands, ...heredocs].join("\n"));
}

function triggerStep(instruction: Instruction, earlier: readonly Stage[], version: string): Step {
  const { keyword, line } = instruction;
  if (keyword === "FROM" || keyword === "ONBUILD") {
    throw parseError(line, `${keyword} is not allowed as an ONBUILD trigger`);
  }
  checkSyntax(instruction, version);
  const step = stepOf(instruction, earlier, new Map());
  const unknown = [...step.sources.values()].find(({ kind }) => kind !== "stage");
  if (unknown === undefined) return { ...step, isTrigger: true };
  throw parseError(
    line,
    `an ONBUILD trigger reads from "${unknown.name}", which is no stage that this build needs; move the instruction into the Dockerfile`,
  );
}
