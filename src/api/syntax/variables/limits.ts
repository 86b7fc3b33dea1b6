import { invalidArgument } from "../../../base/errors.ts";
import { isVariableName, variableNameRule } from "../secret-variable.ts";

export const variablesMax = 1_000;
const valueBytesMax = 64 * 1024;
/** Bounded because a service may receive all variables, and every release stores a copy. */
const totalBytesMax = 256 * 1024;
/** Of the JSON of all sources of a stack. */
export const sourcesLengthMax = 256 * 1024;
const filesMax = 100;
const textBytesMax = 1024 * 1024;

/** Matches the variables that select the files and the stack. The client needs them before it contacts the cluster. */
export function isClientSetting(name: string): boolean {
  return /^COMPOSE_(PROJECT_NAME|FILE|PATH_SEPARATOR|ENV_FILES|DISABLE_ENV_FILE)$/.test(name);
}

/**
 * Why a variable cannot be stored. The message never quotes the value, or an invalid name, which may be part of a
 * value.
 */
export function variableProblem(name: string, value: string): string | undefined {
  if (!isVariableName(name) || name === "__proto__")
    return `the name of a variable has ${variableNameRule}`;
  if (isClientSetting(name))
    return `${name} chooses the project, so the cluster cannot keep it; use the environment, -p or -f`;
  if (value.includes("\0"))
    return `the value of ${name} has a NUL byte, which no variable can hold`;
  if (Buffer.byteLength(value) <= valueBytesMax) return undefined;
  return `the value of ${name} is larger than the limit of 64 KiB; make it a secret`;
}

/** Throws INVALID_ARGUMENT if a variable is invalid, or the per-stack limits are exceeded. */
export function checkVariables(values: Readonly<Record<string, string>>): void {
  const entries = Object.entries(values);
  const problems = entries.flatMap(([name, value]) => variableProblem(name, value) ?? []);
  if (entries.length > variablesMax)
    problems.push(`the stack would have ${entries.length} variables; the limit is ${variablesMax}`);
  if (Buffer.byteLength(entries.flat().join("")) > totalBytesMax)
    problems.push("the variables of the stack would be larger than the limit of 256 KiB in all");
  if (problems[0] !== undefined) throw invalidArgument(problems[0]);
}

/** Throws INVALID_ARGUMENT if the env files exceed the per-stack limits. */
export function checkEnvTexts(texts: readonly string[]): void {
  if (texts.length <= filesMax && Buffer.byteLength(texts.join("")) <= textBytesMax) return;
  const message = `a stack may have ${filesMax} stored env files with 1 MiB in all; \`skep env unset\` removes variables from them`;
  throw invalidArgument(message);
}
