import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { ParserDifference, Problems } from "../problems.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { deployedSpecOf, type UpContext } from "./draft.ts";

/** Which value the running stack uses: that of `skep stack deploy`, or Compose's. */
type ValueInUse = "stack" | "compose" | "unknown";

/**
 * Warns about values that the rules of `skep stack deploy` read differently from Compose's, until the stack runs with
 * Compose's values. If Compose's value is suspect, such as a truncated password, replacing the running one is an error.
 * Returns the differences that caused errors.
 */
export function reportParserDifferences(
  model: StackModel,
  context: UpContext,
  problems: Problems,
): ParserDifference[] {
  const harmful: ParserDifference[] = [];
  if (problems.parserDifferences.length === 0) return harmful;
  const specText = textsIn(context.deployedSpecs).join(" ");
  const deployedVariables = new Set(context.deployedSpecs.flatMap(variablesOf));
  const outsideSpecs = valuesOutsideSpecs(model);
  const changedValues = model.services
    .flatMap(({ fields }) => Object.entries(fields.environment ?? {}))
    .flatMap(([name, value]) =>
      value === null || deployedVariables.has(`${name}=${value}`) ? [] : value,
    );
  for (const difference of problems.parserDifferences) {
    const { location, name, value, caveat, service } = difference;
    // Secret data and build arguments appear in no spec, so their running values cannot be compared.
    const isOutsideSpecs = service === undefined && value !== undefined && outsideSpecs.has(value);
    const running =
      service === undefined
        ? valueInStack(difference, deployedVariables, specText, changedValues)
        : valueInService(difference, deployedSpecOf(context, service));
    const change = `${name} is read as Compose reads it, which gives another value than the rules of stack deploy`;
    const mayReplaceStackValue = running === "stack" || isOutsideSpecs;
    const isConfirmedCorrect = running === "compose" && !isOutsideSpecs;
    if (caveat && mayReplaceStackValue) {
      harmful.push(difference);
      problems.error(location, `${change}: ${caveat}`);
    } else if (context.deployedSpecs.length > 0 && !isConfirmedCorrect)
      problems.warn(location, `${change}; check that it is the one that you mean`);
  }
  return harmful;
}

function valueInService(
  { name, value, stackValue }: ParserDifference,
  spec?: ServiceSpecJson,
): ValueInUse {
  // A new service has no old value to lose.
  if (spec === undefined) return "compose";
  const entry = variablesOf(spec).find((variable) => variable.startsWith(`${name}=`));
  const running = entry?.slice(name.length + 1);
  if (running === value) return "compose";
  return running !== undefined && running === stackValue ? "stack" : "unknown";
}

// A project variable may be interpolated into any string of a spec, so search them all. Short values can match by
// chance.
function valueInStack(
  { name, value = "", stackValue = "" }: ParserDifference,
  deployedVariables: ReadonlySet<string>,
  specText: string,
  changedValues: readonly string[],
): ValueInUse {
  if (deployedVariables.has(`${name}=${value}`)) return "compose";
  if (deployedVariables.has(`${name}=${stackValue}`)) return "stack";
  // If `stackValue` is a substring of Compose's value, occurrences of the latter are no evidence for it.
  const isSubstring = value.includes(stackValue);
  const rest = isSubstring ? specText.replaceAll(value, "") : specText;
  const isDistinctive = stackValue.includes("$");
  if (isDistinctive && rest.includes(stackValue)) return "stack";
  const specsHaveStackValue = !isSubstring && specText.includes(stackValue);
  const deployIntroducesValue = changedValues.some((changedValue) => changedValue.includes(value));
  const mayUseStackValue = specsHaveStackValue || deployIntroducesValue;
  return specText.includes(value) && !mayUseStackValue ? "compose" : "unknown";
}

function valuesOutsideSpecs({ secrets, configs, services }: StackModel): Set<unknown> {
  const objects = [...Object.values(secrets), ...Object.values(configs)];
  return new Set([
    ...objects.flatMap(({ file, data }) => (file === undefined && data ? data.toString() : [])),
    ...services.flatMap(({ build }) => Object.values(build?.args ?? {}).filter(Boolean)),
  ]);
}

function variablesOf({ TaskTemplate }: ServiceSpecJson): readonly string[] {
  return textsIn(TaskTemplate.ContainerSpec?.Env ?? []);
}

// All leaf values as strings, with the template escape for "{{" undone.
function textsIn(value: unknown): string[] {
  if (value instanceof Object) return Object.values(value).flatMap(textsIn);
  return [String(value).replaceAll('{{"{{"}}', "{{")];
}

/** Warns that these variables keep their running values, and explains why. */
export function warnOfKeptValues(harmful: readonly ParserDifference[], problems: Problems): void {
  for (const { location, name, caveat } of harmful)
    problems.warn(
      location,
      `${name} keeps its value, since this file is still read by the rules of stack deploy. For Compose, ${caveat}`,
    );
}
