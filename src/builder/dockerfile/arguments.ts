import { type Platform, platformText } from "../../model/images/image-platform.ts";
import type { Instruction } from "./instructions.ts";
import type { PlanOptions } from "./plan.ts";
import { refusal } from "./refusals.ts";
import { pairTexts, type StepScope } from "./stage-state.ts";
import { type Escape, splitPair, splitWords } from "./words.ts";

const proxyName = /^(https?|ftp|no|all)_proxy$/i;
/** These need no ARG. */
const builtInName =
  /^(BUILDKIT_\w+|SOURCE_DATE_EPOCH|(BUILD|TARGET)(PLATFORM|OS|OSVERSION|ARCH|VARIANT|STAGE))$/;

/** Pure: the arguments that FROM can use without an ARG. `targetStage` is "" if that stage has no name. */
export function predefinedArguments(
  { buildPlatform, targetPlatform = buildPlatform, buildArgs }: PlanOptions,
  targetStage: string,
): Map<string, string> {
  const of = (prefix: string, platform: Platform) => ({
    [`${prefix}PLATFORM`]: platformText(platform),
    [`${prefix}OS`]: platform.os,
    [`${prefix}OSVERSION`]: "",
    [`${prefix}ARCH`]: platform.architecture,
    [`${prefix}VARIANT`]: platform.variant ?? "",
  });
  const usual = {
    ...of("BUILD", buildPlatform),
    ...of("TARGET", targetPlatform),
    TARGETSTAGE: targetStage || "default",
  };
  return new Map(Object.entries(usual).map(([name, value]) => [name, buildArgs[name] ?? value]));
}

/**
 * Carries out ARG: sets each argument that has a value in `variables`. Returns all of them, with their values. Throws
 * INVALID_ARGUMENT.
 */
export function declareArguments(
  { operands }: Instruction,
  variables: Map<string, string>,
  scope: Pick<StepScope, "buildArgs" | "globals" | "expand" | "escapeCharacter">,
): [name: string, value: string | undefined][] {
  return splitWords(operands, scope.escapeCharacter).map((word) => {
    const [name, preset] = splitPair(word);
    if (name === "") throw refusal("ARG names can not be blank");
    const value =
      scope.buildArgs.get(name) ??
      (preset === undefined ? scope.globals.get(name) : scope.expand(preset));
    if (value !== undefined) variables.set(name, value);
    return [name, value];
  });
}

/** Pure: the proxies among the build's arguments, in upper and in lower case, unless the stage has such a variable. */
export function proxyVariables({ buildArgs, state }: StepScope): string[] {
  const given = [...buildArgs].filter(([name, value]) => proxyName.test(name) && value !== "");
  const spelled = given.flatMap(([name, value]) =>
    [name.toUpperCase(), name.toLowerCase()].map((other) => [other, value] as const),
  );
  const all = new Map([...spelled, ...given]);
  return pairTexts([...all].filter(([name]) => !state.variables.has(name)));
}

/** Pure: the names of the given arguments that none of the instructions declares. They are probably misspelled. */
export function undeclaredArguments(
  given: Iterable<string>,
  instructions: readonly Instruction[],
  escapeCharacter: Escape,
): string[] {
  const declared = new Set(
    instructions
      .filter(({ keyword }) => keyword === "ARG" || keyword === "ONBUILD")
      .flatMap(({ operands }) => splitWords(operands, escapeCharacter))
      .map((word) => splitPair(word)[0]),
  );
  return [...given].filter(
    (name) => !declared.has(name) && !proxyName.test(name) && !builtInName.test(name),
  );
}
