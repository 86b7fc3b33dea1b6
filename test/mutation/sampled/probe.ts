import { appendFileSync, readFileSync, writeFileSync } from "node:fs";

// Each condition and awaited promise of the probed copy passes through `probe`. Files connect the test process with the
// threads and programs that its tests start.

/** In the order of the parameters of `probe`. */
export const changes = ["true", "false", "negated", "not awaited"] as const;
export type Change = (typeof changes)[number];

/** In place of a mutant's id: the code is unchanged, and with `surveying` it notes which mutants would matter. */
export const [unchanged, surveying] = [-2, -3];

const activeFile = new URL("active.txt", import.meta.url);
const reachedFile = new URL("reached.txt", import.meta.url);
const reached = new Set<number>();
let active: number | undefined;
let isTestProcess = false;

/** Returns the value of an expression, given the ids of its mutants. An id is -1 if there is no such mutant. */
export function probe(
  value: unknown,
  toTrue: number,
  toFalse: number,
  negated: number,
  notAwaited: number,
): unknown {
  active ??= Number(readFileSync(activeFile, "utf8"));
  const opposite = value ? toFalse : toTrue;
  if (active === surveying) {
    note(opposite);
    note(negated);
    if (value instanceof Promise) note(notAwaited);
  }
  if (active === notAwaited) return undefined;
  return active === opposite || active === negated ? !value : value;
}

export function activate(id: number): void {
  active = id;
  isTestProcess = true;
  writeFileSync(activeFile, String(id));
  writeFileSync(reachedFile, "");
}

/** The mutants that would have made a difference since the last call. */
export function takeReached(): number[] {
  const others = readFileSync(reachedFile, "utf8").split("\n").filter(Boolean).map(Number);
  if (others.length > 0) writeFileSync(reachedFile, "");
  const all = [...reached, ...others];
  reached.clear();
  return all;
}

function note(id: number): void {
  if (id < 0 || reached.has(id)) return;
  reached.add(id);
  if (!isTestProcess) appendFileSync(reachedFile, `${id}\n`);
}
