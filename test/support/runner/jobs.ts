import { requiredPrograms } from "./requirements.ts";
import { isListed, laneCount, type Suite, suiteOf, suites } from "./suites.ts";
import { tierOf } from "./tiers.ts";

/** The files of one mocha process. */
export interface Job {
  readonly title: string;
  readonly suite: Suite;
  readonly files: readonly string[];
}

/** Loading the product takes longer than most fast files, so those of each of these folders share a process. */
export const groups = ["unit/cli", "unit/manager", "unit/platform", "unit/project", "unit/raft"];

/** The processes, in the order in which they start: by suite, and then the largest groups first. */
export function planJobs(files: readonly string[]): Job[] {
  const byTitle = new Map<string, Job>();
  for (const file of files) {
    const title = tierOf(file) === "fast" ? groupOf(file) : file;
    const others = byTitle.get(title)?.files ?? [];
    byTitle.set(title, { title, suite: suiteOf(file), files: [...others, file] });
  }
  return [...byTitle.values()].sort(
    (a, b) => suites.indexOf(a.suite) - suites.indexOf(b.suite) || b.files.length - a.files.length,
  );
}

/** Starts the jobs in their order, each as soon as enough lanes are free. */
export async function runInLanes(
  jobs: readonly Job[],
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Map<Job, Promise<void>>();
  const busyLanes = () => [...running.keys()].reduce((sum, { suite }) => sum + suite.lanes, 0);
  for (const job of jobs) {
    while (busyLanes() + job.suite.lanes > laneCount) await Promise.race(running.values());
    running.set(
      job,
      run(job).finally(() => running.delete(job)),
    );
  }
  await Promise.all(running.values());
}

/** The files of a process can all call the same programs, so files with other requirements stay apart. */
function groupOf(file: string): string {
  const programs = requiredPrograms(file);
  if (programs.length > 0) return `${suiteOf(file).name} with ${programs.join(", ")}`;
  return groups.find((folder) => isListed(file, [folder])) ?? suiteOf(file).name;
}
