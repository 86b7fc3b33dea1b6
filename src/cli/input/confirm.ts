import { createInterface } from "node:readline";
import { ClusterError } from "../../base/errors.ts";
import { escapeControl } from "../../client/text/escape-control.ts";

interface AnswerFlags {
  readonly yes?: boolean;
}

/** Commands ask only in a terminal, and not with `--yes`. */
export function mayAsk({ yes }: AnswerFlags): boolean {
  return !yes && process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/** Asks for confirmation, if prompting is possible. Throws CANCELLED unless the answer is yes. */
export async function confirm(question: string, flags: AnswerFlags): Promise<void> {
  if (mayAsk(flags)) await choose(`${question} [y/N]`, ["yes"]);
}

/** Prompts for one of `words`, accepting its first letter too. Throws CANCELLED for any other answer. */
export async function choose<T extends string>(question: string, words: readonly T[]): Promise<T> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    lines.on("close", () => resolve("")).question(`${escapeControl(question)} `, resolve);
  });
  lines.close();
  const chosen = words.find((word) => [word, word[0]].includes(answer.trim().toLowerCase()));
  if (chosen === undefined) throw new ClusterError("CANCELLED", "Cancelled.");
  return chosen;
}
