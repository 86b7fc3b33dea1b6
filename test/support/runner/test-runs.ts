// Reads the result of a mocha process from its output, and adds the results up.
import { adviceOnMissingPrograms } from "./undeclared-calls.ts";

/** How much is shown of the output of a group whose process has crashed. */
const crashLettersMax = 8_192;

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

/** A completed process that has run some test files. */
export interface TestRun {
  /** The name of the file or group. */
  readonly title: string;
  readonly files: readonly string[];
  readonly exitCode: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The output without colours. Only the end of a long output is kept. */
  readonly output: string;
  readonly seconds: number;
}

export interface Outcome {
  readonly total: Counts;
  /** A line for each failure. */
  readonly failures: readonly string[];
  /** A line with the first failure of each file that failed and then passed when it ran alone. */
  readonly flaky: readonly string[];
}

export function hasFailed(run: TestRun): boolean {
  return run.exitCode !== 0 || countsIn(run.output)?.failed !== 0;
}

/** One line for a process, followed by its skipped tests, or by its output if it has failed. */
export function reportOf(run: TestRun): string {
  const { title, files, seconds, output } = run;
  const counts = countedIn(run);
  const name = files.length > 1 ? `${title} (${files.length} files)` : title;
  const time = `${Math.round(seconds)} s`.padStart(6);
  const line = `${time}  ${name}: ${counts.passed} of ${counts.passed + counts.failed}`;
  if (hasFailed(run))
    return [`FAIL ${line}`, detailsOf(run), ...adviceOnMissingPrograms(detailsOf(run))].join("\n");
  return [`ok   ${line}`, ...(output.match(/^skipped: .*$/gm) ?? [])].join("\n");
}

export function countsText({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed, ${skipped} skipped`;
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
    failures: failed.flatMap(summariesOf),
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

/** A single file's output may have logs that explain the failure. A group's would list thousands of passed tests. */
function detailsOf({ files, output }: TestRun): string {
  if (files.length === 1) return output;
  const failuresAt = output.search(/^ +\d+ failing$/m);
  return output.slice(failuresAt >= 0 ? failuresAt : -crashLettersMax);
}

function summariesOf({ title, exitCode, signal, output }: TestRun): readonly string[] {
  return (
    output.match(/^failed: .*$/gm) ?? [
      `failed: ${title} ended without a result (${signal ?? `exit code ${exitCode}`})`,
    ]
  );
}
