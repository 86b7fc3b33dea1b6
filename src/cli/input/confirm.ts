import { createInterface } from "node:readline";
import { ClusterError } from "../../base/errors.ts";
import { escapeControl } from "../text/escape-control.ts";

/** Asks only in a terminal, and not with `--yes`. Throws CANCELLED unless the answer is yes. */
export async function confirm(
  question: string,
  { yes }: { readonly yes?: boolean },
): Promise<void> {
  if (yes || !process.stdin.isTTY || !process.stderr.isTTY) return;
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    lines.on("close", () => resolve("")).question(`${escapeControl(question)} [y/N] `, resolve);
  });
  lines.close();
  if (!/^y(es)?$/i.test(answer.trim())) throw new ClusterError("CANCELLED", "Cancelled.");
}
