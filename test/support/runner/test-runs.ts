// The result in the output of a process that scripts/run-tests.mjs has started, and the total result.

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** A completed process that has run some test files. */
export interface TestRun {
  /** The file's name, or the suite with the number of files. */
  readonly title: string;
  readonly files: readonly string[];
  readonly exitCode: number | null;
  /** The output without colours. Only the end of a long output is kept. */
  readonly output: string;
}

export interface Outcome {
  readonly total: Counts;
  /** The output of each failed process, followed by a line for each failure. */
  readonly failures: readonly string[];
  /** A line with the first failure of each file that failed and then passed when it ran alone. */
  readonly flaky: readonly string[];
}

export function hasFailed(run: TestRun): boolean {
  return run.exitCode !== 0 || countsIn(run.output)?.failed !== 0;
}

/** The total result of all runs. `repeated` has the second runs of failed files, which replace the first ones. */
export function concludeRuns(
  runs: readonly TestRun[],
  repeated: ReadonlyMap<TestRun, TestRun>,
): Outcome {
  const last = runs.map((run) => repeated.get(run) ?? run);
  const failed = last.filter(hasFailed);
  const recovered = runs.filter((run) => {
    const again = repeated.get(run);
    return again !== undefined && !hasFailed(again);
  });
  return {
    total: last.map(countedIn).reduce(sum, { passed: 0, failed: 0, skipped: 0 }),
    failures: [...failed.map(detailsOf), ...failed.flatMap(summariesOf)],
    flaky: recovered.map(
      (run) => `flaky: ${run.title} failed, and passed when it ran alone: ${summariesOf(run)[0]}`,
    ),
  };
}

/** The counts in the last line of the reporter; undefined if the process ended before. */
function countsIn(output: string): Counts | undefined {
  const match = [...output.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped$/gm)].at(-1);
  if (match === undefined) return undefined;
  const [passed = 0, failed = 0, skipped = 0] = match.slice(1).map(Number);
  return { passed, failed, skipped };
}

/** Counts a process that exits with an error without a failed test as a failure. */
function countedIn(run: TestRun): Counts {
  const counts = countsIn(run.output) ?? { passed: 0, failed: 0, skipped: 0 };
  return hasFailed(run) ? { ...counts, failed: Math.max(1, counts.failed) } : counts;
}

function sum(a: Counts, b: Counts): Counts {
  return {
    passed: a.passed + b.passed,
    failed: a.failed + b.failed,
    skipped: a.skipped + b.skipped,
  };
}

function detailsOf({ title, exitCode, output }: TestRun): string {
  const told = output.search(/^ +\d+ failing$/m);
  const text = told >= 0 ? output.slice(told) : output.slice(-4096);
  return `--- ${title} (exit code ${exitCode})\n${text.replace(/^failed: .*\n/gm, "")}`;
}

function summariesOf({ title, exitCode, output }: TestRun): readonly string[] {
  return (
    output.match(/^failed: .*$/gm) ?? [
      `failed: ${title} ended without a result (exit code ${exitCode})`,
    ]
  );
}
