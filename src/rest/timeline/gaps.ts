import type { GapJson } from "../../api/wire/history.ts";
import { runsOf } from "./runs.ts";

/** Which steps have a measurement: of anything, and of each node. */
export interface Coverage {
  readonly times: readonly number[];
  readonly any: readonly boolean[];
  readonly nodes: ReadonlyMap<string, readonly boolean[]>;
}

/** A single report may be late, and the latest one may be on its way. */
const gapSecondsMin = 20;

/** Pure: the times between `since` and `until` without measurements. A node has no gap before it is first seen. */
export function gapsOf({ times, any, nodes }: Coverage, since: number, until: number): GapJson[] {
  const gaps = (Node: string, measured: readonly boolean[]): GapJson[] =>
    runsOf(measured.map((is) => !is))
      .filter(({ first, last }) => !Node || (first > 0 && any.slice(first, last + 1).some(Boolean)))
      .map(({ first, last }) => ({
        Node,
        From: first === 0 ? since : Math.max(since, times[first] ?? 0),
        To: times[last + 1] ?? null,
      }))
      .filter(({ From, To }) => (To ?? until) - From >= gapSecondsMin);
  return [...gaps("", any), ...[...nodes].flatMap(([name, measured]) => gaps(name, measured))];
}
