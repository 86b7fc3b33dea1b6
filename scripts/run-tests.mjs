// Runs tests in separate processes, as test/support/runner/test-plan.ts plans them. At the end it prints the time of each
// phase, the failed and flaky tests, and the number of all tests.
// Usage: run-tests.mjs [test|test-full|ci|quick|portable|SUITE …]; without arguments it runs everything.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { provideNewDocker } from "../dist/test/support/programs/docker-on-path.js";
import { lackOf } from "../dist/test/support/runner/portable.js";
import * as plan from "../dist/test/support/runner/test-plan.js";
import { concludeRuns, hasFailed } from "../dist/test/support/runner/test-runs.js";
import { ciFiles } from "./ci-files.mjs";
import { asOrdinaryUser } from "./ordinary-user.mjs";

const built = "dist/test";
const namedFilesMax = 100;
const measureMs = 1_500;
/** After this time CI starts no further file that only chance has chosen. */
const drawnUntilS = 25 * 60;
/** After this time it starts no further file of test-full. */
const neededUntilS = 50 * 60;
/** A machine that reaches the emulated ones later than this would need as long again for them. */
const hostUntilS = 30 * 60;
// Linux shares processor time between sessions first, so the session needs a low priority as well (sched(7)).
const atLowestPriority = [
  ...(hasProgram("setpriv") ? ["setsid", "setpriv", "--pdeathsig", "KILL"] : []),
  ...["sh", "-c"],
  '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$0" "$@"',
];
// Node would read these certificates at the start of hundreds of processes, which takes 60 to 90 ms of CPU each. Only
// npm needs them (test/support/programs/npm-environment.ts).
process.env.SKEP_TEST_EXTRA_CA_CERTS = process.env.NODE_EXTRA_CA_CERTS ?? "";
delete process.env.NODE_EXTRA_CA_CERTS;

const ci = wantedNames().includes("ci") ? ciFiles(testFiles()) : undefined;
const isPortable = wantedNames().includes("portable");
const lacks = isPortable ? lacksOfMachine() : new Map();
const leftOut = [...(ci?.leftOut ?? []), ...[...lacks.values()].flat()];
const names = ci || isPortable ? ["test", "test-full"] : wantedNames();
const files = plan.chooseFiles(testFiles(), names).filter(({ path }) => !leftOut.includes(path));
const has = (name) => files.some(({ path }) => plan.suiteOf(path).name === name);
const usesClients = files.some(({ path }) => /^(integration|app)\//.test(path) && plan.targetOf(path) === "test-full");
if (usesClients) await provideNewDocker();
const runs = [];
const toRepeat = [];
const repeated = new Map();
const times = [];
const warnings = missingPrograms();
const withoutRoot = process.getuid() === 0 ? asOrdinaryUser() : [];
if (withoutRoot === undefined) warnings.push('The user "nobody" cannot run tests here, so all of them run as root.');

for (const warning of warnings) console.log(warning);
if (ci) console.log(`Of test-full, these run in any case: ${namesOf(ci.needed)}\nAnd by chance: ${namesOf(ci.drawn)}`);
const inBackground = [];
for (const phase of plan.phases) {
  inBackground.push(runInBackground(plan.backgroundOf(phase)));
  const prepares = has("host") && phase.suites.some(({ name }) => name === "integration");
  await runPhase(phase, { live: phase.lanes === 1, chore: prepares ? prepareMachines : undefined });
}
await Promise.all(inBackground);
if (toRepeat.length > 0) {
  console.log("\n=== failed files again, one at a time ===");
  await timed("failed files again", async () => {
    for (const { run, user } of toRepeat) repeated.set(run, await runShown(run.title, run.files, { prefix: user }));
  });
}

const { total, failures, flaky } = concludeRuns(runs, repeated);
if (ci) console.log(`\n=== ${leftOut.length} files left out, which make test-full runs ===\n${namesOf(leftOut)}`);
for (const [lack, paths] of lacks) {
  const shown = paths.length > namedFilesMax ? [...new Set(paths.map((path) => `test/${plan.suiteOf(path).name}`))] : paths;
  console.log(`\n=== left out, for lack of ${lack}: ${paths.length} of the files ===\n${namesOf(shown)}`);
}
if (isPortable) console.log("\nCONTRIBUTING.md says how to get a machine for them.");
console.log(`\n=== times ===\n${[...times, `in all: ${Math.round(process.uptime())} s`].join("\n")}`);
if (warnings.length + flaky.length > 0) console.log(`\n${[...warnings, ...flaky].join("\n")}`);
if (failures.length > 0) console.log(`\n=== failed ===\n${failures.join("\n")}`);
console.log(`\n${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
process.exitCode = total.failed === 0 ? 0 : 1; // process.exit would lose what a pipe has not taken yet

function wantedNames() {
  const wanted = process.argv.slice(2);
  const known = [...plan.targets, "ci", "quick", "portable", ...plan.suites.map(({ name }) => name)];
  const unknown = wanted.filter((name) => !known.includes(name));
  if (unknown.length === 0) return wanted;
  console.error(`there is no test suite ${unknown.join(", ")}; choose from ${known.join(", ")}`);
  process.exit(2);
}

function namesOf(paths) {
  return paths.map((path) => path.replace(".test.js", "")).sort().join(", ");
}

function testFiles() {
  return readdirSync(built, { recursive: true })
    .filter((path) => path.endsWith(".test.js"))
    .sort()
    .map((path) => ({ path, bytes: statSync(join(built, path)).size }));
}

/** The files that cannot run here, by what they lack. */
function lacksOfMachine() {
  const machine = { isRoot: process.getuid() === 0, hasProc: existsSync("/proc/self"), hasProgram };
  const found = new Map();
  for (const { path } of testFiles()) {
    const lack = lackOf(path, machine);
    if (lack !== undefined) found.set(lack, [...(found.get(lack) ?? []), path]);
  }
  return found;
}

function hasProgram(name) {
  return spawnSync("sh", ["-c", 'command -v "$0"', name]).status === 0;
}

function missingPrograms() {
  if (!usesClients || hasProgram("micromamba")) return [];
  return [
    "micromamba is missing, so the tests with today's clients from conda-forge are skipped unless those are in the " +
      "cache; put micromamba on the PATH to run them",
  ];
}

/** Creates the missing disk images of the host suite. If that fails, the suite tries again and reports the error. */
function prepareMachines() {
  // A session of their own gives the machines a fair share of the processors (sched(7)). If they shared one with all
  // test files, they could miss their deadlines.
  const args = ["setpriv", "--pdeathsig", "KILL", process.execPath, `${built}/support/machines/prepare-machines.js`];
  return timed("images of machines", () => once(spawn("setsid", args, { stdio: "ignore" }), "exit"));
}

function runInBackground(phase) {
  const isAlone = plan.planJobs(phase, files).flatMap((job) => job.paths).length === files.length;
  return runPhase(phase, isAlone ? {} : { prefix: atLowestPriority });
}

/** A `chore` takes one of the phase's lanes, until it is done. */
async function runPhase(phase, { chore, ...options }) {
  const waiting = plan.planJobs(phase, files);
  if (waiting.length === 0) return;
  const name = [...new Set(waiting.map(({ suite }) => suite.name))].join(", ");
  if (options.prefix === undefined) console.log(`\n=== ${name} ===`);
  await timed(options.prefix ? `${name} (in the background)` : name, async () => {
    const running = new Map();
    const start = (job, work) => running.set(job, work.then(() => running.delete(job)));
    if (chore !== undefined) start({}, chore());
    let spareShare = 0;
    while (waiting.length > 0) {
      const job = plan.nextJob(waiting, [...running.keys()]);
      if (job !== undefined && plan.hasFreeLane(phase, running.size, spareShare)) {
        waiting.splice(waiting.indexOf(job), 1);
        start(job, runJob(job, options));
        spareShare = 0;
      } else {
        spareShare = await Promise.race([measureSpareShare(), Promise.race(running.values()).then(() => 0)]);
      }
    }
    await Promise.all(running.values());
  });
}

async function measureSpareShare() {
  const before = processorTicks();
  await sleep(measureMs, undefined, { ref: false });
  return shareSince(before, "idle") + shareSince(before, "nice");
}

function isTooLate(suite, path) {
  if (ci === undefined) return false;
  if (suite.name === "host") return process.uptime() > hostUntilS;
  if (ci.needed.includes(path)) return process.uptime() > neededUntilS;
  return ci.drawn.includes(path) && process.uptime() > drawnUntilS;
}

async function runJob({ suite, paths }, options) {
  if (isTooLate(suite, paths[0])) {
    leftOut.push(...paths);
    return;
  }
  const all = paths.map((path) => join(built, path));
  const ordinary = withoutRoot?.length ? all.filter(isForAnyUser) : [];
  // What an ordinary user skips must still be tested.
  const rest = all.filter((file) => !ordinary.includes(file) || readFileSync(file, "utf8").includes("this.skip()"));
  if (ordinary.length > 0) await runAs(withoutRoot, suite, ordinary, options);
  if (rest.length > 0) await runAs([], suite, rest, options);
}

/** `user` are the words that change the user. */
async function runAs(user, suite, own, { live, prefix = [] }) {
  const title = own.length === 1 ? own[0] : `${suite.name}, ${own.length} files`;
  const run = await runShown(user.length > 0 ? `${title}, without root` : title, own, { live, prefix: [...prefix, ...user] });
  runs.push(run);
  if (suite.repeated && hasFailed(run)) toRepeat.push({ run, user });
}

function isForAnyUser(file) {
  return lackOf(relative(built, file), { isRoot: false, hasProc: true, hasProgram: () => true }) === undefined;
}

async function timed(name, work) {
  const [startS, before] = [process.uptime(), processorTicks()];
  await work();
  const share = (kind) => Math.round(100 * shareSince(before, kind));
  const seconds = Math.round(process.uptime() - startS);
  times.push(`${name}: ${seconds} s; processors ${share("idle")} % idle, ${share("nice")} % at low priority`);
}

function shareSince(before, kind) {
  const now = processorTicks();
  return (now[kind] - before[kind]) / (now.all - before.all || 1);
}

function processorTicks() {
  const line = existsSync("/proc/stat") ? readFileSync("/proc/stat", "utf8") : "cpu 0 0 0 0 0";
  const ticks = line.split(/\s+/).slice(1, 9).map(Number);
  const [, nice, , idle, ioWait] = ticks;
  return { all: ticks.reduce((sum, count) => sum + count), nice, idle: idle + ioWait };
}

/** Shows the output when the process has ended, or immediately if it is `live`. `prefix` precedes mocha's command. */
async function runShown(title, files, { live = false, prefix = [] } = {}) {
  const startMs = Date.now();
  if (live) console.log(`--- ${title}`);
  const run = await runMocha(title, files, live, prefix);
  const seconds = Math.round((Date.now() - startMs) / 1000);
  console.log(live ? `(${seconds} s)` : `--- ${title} (${seconds} s)\n${run.shown}`);
  return run;
}

function runMocha(title, files, live, prefix) {
  return new Promise((resolve) => {
    const [program, ...args] = [...prefix, "node_modules/.bin/mocha", ...files];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    let shown = "";
    let output = "";
    const take = (chunk) => {
      if (live) process.stdout.write(chunk);
      else shown += chunk;
      output = (output + stripVTControlCharacters(chunk)).slice(-65_536);
    };
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", take);
    child.on("close", (exitCode) => resolve({ title, files, exitCode, output, shown }));
  });
}
