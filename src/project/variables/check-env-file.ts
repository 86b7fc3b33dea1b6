import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import { isClientSetting, variableProblem } from "../../api/syntax/variables/limits.ts";
import { decodeText } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";

const reportedProblemsMax = 20;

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
