/** The positions of a first and a last step. */
export interface Run {
  readonly first: number;
  readonly last: number;
}

/** Pure: the runs of marked steps. Up to `pauseMax` other steps do not end a run. */
export function runsOf(marks: readonly boolean[], pauseMax = 0): Run[] {
  const runs: { first: number; last: number }[] = [];
  for (const [index, isMarked] of marks.entries()) {
    if (!isMarked) continue;
    const open = runs.at(-1);
    if (open !== undefined && index - open.last <= pauseMax + 1) open.last = index;
    else runs.push({ first: index, last: index });
  }
  return runs;
}
