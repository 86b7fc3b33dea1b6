import { createHash } from "node:crypto";
import { type Instruction, splitWords } from "./instructions.ts";
import type { BuildPlan, Step } from "./plan-stages.ts";

/** Matches what `withArgumentKey` adds. */
export const argumentKeyPattern = /\$\{skep_arguments_[0-9a-f]{64}\}/;

/** The instructions that replace variables, and that buildah finds in its cache by their text alone. */
const cachedByText = ["ENV", "LABEL", "USER", "WORKDIR", "EXPOSE", "VOLUME", "STOPSIGNAL"];
/** Of these, buildah compares the files, and the destination as it is written. */
const cachedByFiles = ["COPY", "ADD"];

/**
 * Pure: a key for each such step that may use a build argument. It changes with the arguments that are declared before
 * the step. `values` are those of the request and the predefined ones.
 */
export function argumentKeys(
  { globals, stages }: BuildPlan,
  values: Readonly<Record<string, string>>,
): Map<Step, string> {
  const given = new Map(Object.entries(values));
  const described = (declaration: Instruction) => [
    declaration.operands,
    namesOf(declaration).map((name) => given.get(name)),
  ];
  const globalNames = new Set(globals.flatMap(namesOf));
  const ofGlobals = JSON.stringify(globals.map(described));
  const keys = new Map<Step, string>();
  for (const { steps } of stages) {
    let key = "";
    for (const step of steps) {
      if (step.keyword === "ARG") {
        const inherited = namesOf(step).some((name) => globalNames.has(name)) ? ofGlobals : "";
        const text = JSON.stringify([key, described(step), inherited]);
        key = createHash("sha256").update(text).digest("hex");
      } else if (key !== "" && needsKey(step)) {
        keys.set(step, key);
      }
    }
  }
  return keys;
}

/** Pure: appends a variable that is not set. That changes the text of the step, but not what it does. */
export function withArgumentKey(operands: string, key: string): string {
  const end = /^\[.*(?="\s*\]$)/.exec(operands)?.[0].length ?? operands.length;
  return `${operands.slice(0, end)}\${skep_arguments_${key}}${operands.slice(end)}`;
}

function needsKey({ keyword, operands }: Step): boolean {
  return [...cachedByText, ...cachedByFiles].includes(keyword) && operands.includes("$");
}

function namesOf({ operands }: Instruction): string[] {
  return splitWords(operands).map((word) => word.split("=")[0] ?? "");
}
