import { suiteOf } from "./test-plan.ts";

// Which files `npm test` runs. It installs nothing and needs no root, unlike `make test`, which leaves nothing out.

export interface Machine {
  readonly isRoot: boolean;
  readonly hasProc: boolean;
  hasProgram(name: string): boolean;
}

const portableSuites = ["unit", "contract", "simulation"];

/** The starts of the paths in test/ that need "root", Linux's "/proc", or a program. */
export const needs: Readonly<Record<string, readonly string[]>> = {};

/** Pure: what the machine lacks to run a file, if anything. `path` is relative to dist/test. */
export function lackOf(path: string, machine: Machine): string | undefined {
  if (!portableSuites.includes(suiteOf(path).name)) return "what the targets of make set up";
  const has = (need: string): boolean =>
    ({ root: machine.isRoot, "/proc": machine.hasProc })[need] ?? machine.hasProgram(need);
  return Object.keys(needs).find(
    (need) => needs[need]?.some((start) => path.startsWith(start)) && !has(need),
  );
}
