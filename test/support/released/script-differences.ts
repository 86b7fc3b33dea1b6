import type { Step } from "./recorded-script.ts";

export interface ScriptDifference {
  /** Each is the end of one command in the script. */
  readonly steps: readonly string[];
  readonly exitCode: number;
  /** Why a script may get another exit code than from the previous release. */
  readonly reason: "lost data" | "wrong access" | "a corrected result" | "a safe default";
  /** The words of docs/reference/upgrading.md that announce it. */
  readonly note: string;
}

/** All intended differences between today's exit codes and those in the script of the previous release. */
export const scriptDifferences: readonly ScriptDifference[] = [
  {
    steps: ["# a private file adds a variable"],
    exitCode: 1,
    reason: "a safe default",
    note: "brings a private `.env` from a new checkout",
  },
];

/** The intended difference for a step, if there is one. */
export function differenceOf({ command }: Step): ScriptDifference | undefined {
  return scriptDifferences.find(({ steps }) => steps.some((end) => command.endsWith(end)));
}
