import { isUtf8 } from "node:buffer";
import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import { isClientSetting, variableProblem } from "../../api/syntax/variables/limits.ts";
import type { ValuesJson } from "../../api/wire/variables.ts";
import { decodeText, utf16Text } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { readBounded } from "../../base/flag-file.ts";
import { readHiddenLine, type SecretInput } from "../input/read-secret.ts";

const reportedProblemsMax = 20;

/** Reads words such as KEY=VALUE. A single KEY gets its value from `input`. Throws INVALID_ARGUMENT. */
export async function readVariableArguments(
  words: readonly string[],
  input?: SecretInput,
): Promise<ValuesJson> {
  const values = new Map<string, string>();
  for (const [index, word] of words.entries()) {
    const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const problem =
      value === undefined && words.length > 1
        ? "write KEY=VALUE, in quotes if it has blanks; only a single KEY reads standard input"
        : variableProblem(name, value ?? "");
    if (problem !== undefined) throw invalidArgument(`argument ${index + 1}: ${problem}`);
    values.set(name, value ?? (await readValue(name, input ?? process.stdin)));
  }
  return Object.fromEntries(values);
}

/** Decodes and checks an env file. Throws INVALID_ARGUMENT with line numbers. */
export function checkEnvFile(
  bytes: Uint8Array,
  file: string,
): { readonly warnings: string[]; readonly text: string } {
  const text = decodeText(bytes, file);
  // The file may refer to the stack's name, which is not known here, so use a placeholder.
  const parsed = parseDotenv(text, (name) =>
    name === "COMPOSE_PROJECT_NAME" ? "STACK" : undefined,
  );
  const [problems, warnings] = [[...parsed.problems], [...parsed.warnings]];
  const values = new Map<string, string>();
  for (const [index, { name, value, line }] of parsed.assignments.entries()) {
    if (name === "COMPOSE_PROJECT_NAME") continue;
    if (isClientSetting(name))
      warnings.push({ line, message: `${name} is left out, because it chooses the project` });
    else if (value === undefined)
      problems.push({ line, message: "this line has no value; write NAME=value, or remove it" });
    else {
      const hasUnclosedQuote = /^[^=:]*[=:]\s*("[^"]*|'[^']*)$/.test(
        parsed.sourceTexts[index] ?? "",
      );
      const message = hasUnclosedQuote ? "the quote is not closed" : variableProblem(name, value);
      if (message !== undefined) problems.push({ line, message });
      else if (values.has(name) && values.get(name) !== value)
        warnings.push({ line, message: `${name} is set again, and this value counts` });
      values.set(name, value);
    }
  }
  const formatAll = (all: typeof problems) =>
    all
      .toSorted((a, b) => a.line - b.line)
      .map(({ line, message }) => `${file}:${line}: ${message}`);
  if (problems.length > 0)
    throw invalidArgument(formatAll(problems).slice(0, reportedProblemsMax).join("\n"));
  if (values.size === 0) throw invalidArgument(`${file} has no variables to store`);
  return { warnings: formatAll(warnings), text };
}

async function readValue(name: string, input: SecretInput): Promise<string> {
  const bytes = input.isTTY
    ? Buffer.from(await readHiddenLine(`Value of ${name}: `, input))
    : await readBounded(input, "standard input");
  const text = utf16Text(bytes) ?? (isUtf8(bytes) ? new TextDecoder().decode(bytes) : undefined);
  if (text === undefined) throw invalidArgument("standard input is not text in UTF-8");
  const value = text.replace(/\r?\n$/, "");
  // Reject empty input, so that a failed command earlier in the pipeline cannot wipe a password.
  if (value === "")
    throw invalidArgument(`standard input is empty; for an empty value, write ${name}=`);
  return value;
}
