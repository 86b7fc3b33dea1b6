import { existsSync } from "node:fs";
import { constants } from "node:os";
import { errorMessage } from "../../../src/base/errors.ts";
import { provideNewDocker } from "../programs/docker-on-path.ts";
import { declaredPrograms } from "./declared-programs.ts";
import { type Job, planJobs, runInLanes } from "./jobs.ts";
import { runMocha } from "./mocha-process.ts";
import { canHidePrograms, findProgram, withOnlyPrograms } from "./only-programs.ts";
import { asOrdinaryUser } from "./ordinary-user.ts";
import { type Machine, missingRequirement } from "./requirements.ts";
import { isListed } from "./suites.ts";
import { listTestFiles } from "./test-files.ts";
import { concludeRuns, countsText, hasFailed, reportOf, type TestRun } from "./test-runs.ts";
import { selectFiles, tierOf } from "./tiers.ts";

// Runs the tests of a built checkout. It prints a line for each process, the failures in full, and the total.
// Usage: main.js fast|test|test-ci|test-full|PART …

// Node would read these certificates at the start of hundreds of processes, which takes 60 to 90 ms of CPU each. Only
// npm needs them (test/support/programs/npm-environment.ts).
process.env["SKEP_TEST_EXTRA_CA_CERTS"] = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
delete process.env["NODE_EXTRA_CA_CERTS"];

// Unlike a signal's default action, this calls the listeners of "exit", which name the unfinished files.
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

const machine: Machine = {
  hasProc: existsSync("/proc/self"),
  hasProgram: (name) => findProgram(name) !== undefined,
};
const warnings: string[] = [];
const files = runnableFiles(process.argv.slice(2));
if (files.some(mayUseOtherClients)) await provideClients();
const endsWithRunner = machine.hasProgram("setpriv") ? ["setpriv", "--pdeathsig=KILL"] : [];
const withoutRoot = process.getuid?.() === 0 ? asOrdinaryUser() : [];
if (withoutRoot === undefined)
  warnings.push('The user "nobody" cannot run tests here, so all of them run as root.');
const hides = canHidePrograms();
if (process.getuid?.() === 0 && !hides)
  warnings.push("Root cannot mount an overlay here, so undeclared programs are only off the PATH.");

const jobs = planJobs(files);
print(...warnings, `Running ${files.length} files in ${jobs.length} processes.`);
const runs = new Map<Job, TestRun>();
await runInLanes(jobs, async (job) => {
  runs.set(job, await runAndReport(job));
});
const retries = new Map<TestRun, TestRun>();
for (const [job, run] of runs) {
  if (!job.suite.isRetried || !hasFailed(run)) continue;
  print(`Running ${job.title} once more, alone.`);
  retries.set(run, await runAndReport(job));
}

const { total, failures, flaky } = concludeRuns([...runs.values()], retries);
print("", ...warnings, ...flaky, ...failures);
print(`The tests took ${Math.round(process.uptime())} s.`, countsText(total));
process.exitCode = total.failed === 0 ? 0 : 1; // process.exit would lose what a pipe has not taken yet

/** Only `npm test` leaves files out, because it installs nothing. */
function runnableFiles(names: readonly string[]): string[] {
  const selected = selectOrExit(names);
  if (names.join() !== "fast") return selected;
  return selected.filter((file) => {
    const missing = missingRequirement(file, machine);
    if (missing !== undefined) warnings.push(`${file} is left out, because it needs ${missing}.`);
    return missing === undefined;
  });
}

function selectOrExit(names: readonly string[]): string[] {
  try {
    return selectFiles(listTestFiles(), names);
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n`);
    process.exit(2);
  }
}

function mayUseOtherClients(file: string): boolean {
  return isListed(file, ["app", "integration"]) && tierOf(file) !== "smoke";
}

async function provideClients(): Promise<void> {
  await provideNewDocker();
  if (machine.hasProgram("micromamba")) return;
  warnings.push(
    "micromamba is missing, so the tests with today's clients from conda-forge are skipped unless those are in the " +
      "cache; put micromamba on the PATH to run them",
  );
}

async function runAndReport(job: Job): Promise<TestRun> {
  const isFast = job.files.every((file) => tierOf(file) === "fast");
  const run = await runMocha(job, [
    ...endsWithRunner,
    ...withOnlyPrograms(declaredPrograms(job.files), hides),
    ...(isFast ? (withoutRoot ?? []) : []),
  ]);
  print(reportOf(run));
  return run;
}

function print(...lines: string[]): void {
  process.stdout.write(`${lines.join("\n")}\n`);
}
