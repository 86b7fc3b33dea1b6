import { type Instruction, splitWords } from "./instructions.ts";
import { plainMounts } from "./mounts.ts";
import type { BuildPlan, PlanOptions, Source, Stage, Step } from "./plan-stages.ts";
import { splitPair, Variables } from "./variables.ts";

/**
 * Pure: writes the steps of a plan in forms that every buildah reads as Docker does. Each ARG declares one name, a stage
 * repeats the arguments of the stage on which it is based, and mounts have no variables. `envs` has the environment of
 * each base image. Throws INVALID_ARGUMENT.
 */
export function withPlainSteps(
  plan: BuildPlan,
  { buildArgs, predefined }: Omit<PlanOptions, "target">,
  envs: ReadonlyMap<Source, readonly string[]>,
): BuildPlan {
  const given = new Map(Object.entries(buildArgs));
  const globals = new Variables(given);
  for (const [name, value] of Object.entries(predefined)) globals.setArgument(name, value);
  for (const instruction of plan.globals) globals.apply(instruction);
  const ofStages = new Map<string, Variables>();
  const stages = plan.stages.map((stage): Stage => {
    const variables = new Variables(given, globals);
    const [base] = stage.steps[0]?.sources.values() ?? [];
    const parent = base?.kind === "stage" ? ofStages.get(base.name) : undefined;
    if (parent !== undefined) variables.inherit(parent);
    for (const [name, value = ""] of ((base && envs.get(base)) ?? []).map(splitPair)) {
      variables.setEnv(name, value);
    }
    ofStages.set(stage.name, variables);
    const steps = stage.steps
      .flatMap(splitArguments)
      .flatMap((step) => plainStep(step, variables, given));
    return { ...stage, steps };
  });
  return { globals: plan.globals.flatMap(splitArguments), stages };
}

function plainStep(step: Step, variables: Variables, given: ReadonlyMap<string, string>): Step[] {
  const { keyword, operands, line } = step;
  variables.apply(step);
  // A given value is left to the flag of buildah, because it may have several lines.
  const declaration = ([name, value]: [string, string | undefined]): string =>
    value === undefined || given.has(name) || value.includes("\n")
      ? name
      : `${name}='${value.replaceAll("'", `'"'"'`)}'`;
  switch (keyword) {
    case "FROM": {
      const added = { ...step, keyword: "ARG", flags: [], sources: new Map(), isAdded: true };
      return [
        step,
        ...variables.arguments.map((pair) => ({ ...added, operands: declaration(pair) })),
      ];
    }
    case "RUN": {
      const expand = (word: string): string => variables.expand(word, line);
      return [{ ...step, flags: step.flags.flatMap((flag) => plainMounts(flag, expand, line)) }];
    }
    case "COPY":
    case "ADD":
      // Before 1.42, buildah takes "folder/." for the name of a file.
      return [{ ...step, operands: operands.replace(/\/\.(?=("\s*\]|")?$)/, "/") }];
    default:
      return [step];
  }
}

// Before 1.44, buildah reads only the first name.
function splitArguments<T extends Instruction>(step: T): T[] {
  if (step.keyword !== "ARG") return [step];
  return splitWords(step.operands).map((operands) => ({ ...step, operands }));
}
