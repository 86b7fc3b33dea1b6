import { isUtf8 } from "node:buffer";
import { variableProblem } from "../../api/syntax/variables/limits.ts";
import type { ValuesJson } from "../../api/wire/variables.ts";
import { utf16Text } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { readBounded } from "../../base/flag-file.ts";
import { readHiddenLine, type SecretInput } from "../input/read-secret.ts";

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
