// Runs the test suites in separate processes. At the end it prints the failed and flaky tests and the number of all
// tests.
// Usage: run-tests.mjs [unit|contract|simulation|mutation|integration|app|host …]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { concludeRuns, dealOut, hasFailed } from "../dist/test/support/test-runs.js";

// Suites by their folder in dist/test. The files are distributed to `processes`, of which `lanes` run at the same time.
// Integration tests mostly wait for real daemons, so each file has its own process. They and the suites after them depend
// on how busy the machine is, so a failed file is `repeated` once at the end, without other tests.
// The simulation uses no real time, so it runs in the `background`, on the processor time that the others leave.
const eachFile = Number.POSITIVE_INFINITY;
const suites = [
  { name: "unit", processes: 3, lanes: 3 },
  { name: "contract", processes: 2, lanes: 2 },
  { name: "simulation", processes: 1, lanes: 1, background: true },
  { name: "mutation", processes: 1, lanes: 1 },
  { name: "integration", processes: eachFile, lanes: 3, repeated: true },
  { name: "app", processes: eachFile, lanes: 2, repeated: true },
  { name: "host", processes: eachFile, lanes: 1, repeated: true },
];
// Linux shares processor time between sessions first, so the session needs a low priority as well (sched(7)).
const atLowestPriority = [
  ...["setsid", "setpriv", "--pdeathsig", "KILL", "sh", "-c"],
  '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec nice -n 19 "$0" "$@"',
];
// Node would read these certificates at the start of hundreds of processes, which takes 60 to 90 ms of CPU each. No
// test needs them.
delete process.env.NODE_EXTRA_CA_CERTS;
const wanted = process.argv.slice(2);
const unknown = wanted.filter((name) => !suites.some((suite) => suite.name === name));
if (unknown.length > 0) {
  console.error(`there is no test suite ${unknown.join(", ")}; choose from ${suites.map(({ name }) => name).join(", ")}`);
  process.exit(2);
}
const chosen = suites.filter(({ name }) => wanted.length === 0 || wanted.includes(name));
const runs = [];
const toRepeat = [];
const repeated = new Map();

const inBackground = [];
for (const suite of chosen) {
  if (suite.background && chosen.length > 1) {
    inBackground.push(runSuite(suite, { prefix: atLowestPriority }));
    continue;
  }
  console.log(`\n=== ${suite.name} ===`);
  // The mutants do not mind a busy machine, unlike the suites after them.
  const preparing = suite.name === "mutation" && wanted.length === 0 ? prepareMachines() : undefined;
  await runSuite(suite, { live: suite.lanes === 1 });
  await preparing;
}
await Promise.all(inBackground);
if (toRepeat.length > 0) console.log("\n=== failed files again, one at a time ===");
for (const run of toRepeat) repeated.set(run, await runShown(run.title, run.files));

const { total, failures, flaky } = concludeRuns(runs, repeated);
if (failures.length > 0) console.log(`\n=== failed ===\n${failures.join("\n")}`);
if (flaky.length > 0) console.log(`\n${flaky.join("\n")}`);
console.log(`\n${total.passed} passed, ${total.failed} failed, ${total.skipped} skipped`);
process.exitCode = total.failed === 0 ? 0 : 1; // process.exit would lose what a pipe has not taken yet

/** Creates the missing disk images of the host suite. If that fails, the suite tries again and reports the error. */
function prepareMachines() {
  const args = ["--pdeathsig", "KILL", process.execPath, "dist/test/support/prepare-machines.js"];
  return once(spawn("setpriv", args, { stdio: "ignore" }), "exit");
}

async function runSuite(suite, options) {
  const queue = dealOut(testFilesIn(join("dist/test", suite.name)), suite.processes);
  const lane = async () => {
    for (let files = queue.shift(); files !== undefined; files = queue.shift()) {
      const title = files.length === 1 ? files[0] : `${suite.name}, ${files.length} files`;
      const run = await runShown(title, files, options);
      runs.push(run);
      if (suite.repeated && hasFailed(run)) toRepeat.push(run);
    }
  };
  await Promise.all(Array.from({ length: suite.lanes }, lane));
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

function testFilesIn(folder) {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(".test.js"))
    .sort()
    .map((name) => ({ path: join(folder, name), bytes: statSync(join(folder, name)).size }));
}
