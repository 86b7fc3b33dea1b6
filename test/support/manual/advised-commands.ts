import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { shellWords } from "../../../src/project/values/shell-words.ts";
import { silence } from "../fakes/session.ts";

/** The commands of skep that a text has in double quotes. */
export function advisedCommands(text: string): string[] {
  return [...text.matchAll(/"(skep [^"\n]+)"/g)].flatMap(([, line = ""]) => line.split(" | "));
}

/** Why the CLI refuses the words, flags or number of arguments of a command; "" if it does not. Nothing is run. */
export async function refusalOf(command: string): Promise<string> {
  const argv = must(shellWords(command), `the words of ${command}`).slice(1);
  const accepted = new Error("the command was accepted");
  const stop = (): never => {
    throw accepted;
  };
  const program = (await makeProgram(argv, stop)).hook("preAction", stop);
  silence(program);
  return await program.parseAsync(argv, { from: "user" }).then(
    () => `${command}: it has no action`,
    (error: unknown) => (error === accepted ? "" : `${command}: ${errorMessage(error)}`),
  );
}

/** Fails unless the CLI accepts each of the commands. */
export async function assertAccepted(commands: readonly string[]): Promise<void> {
  const refusals = await Promise.all([...new Set(commands)].map(refusalOf));
  assert.deepEqual(refusals.filter(Boolean), []);
}
