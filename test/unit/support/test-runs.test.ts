import assert from "node:assert/strict";
import { concludeRuns, hasFailed, reportOf, type TestRun } from "../../support/runner/test-runs.ts";
import { table } from "../../support/tables.ts";

const run = (title: string, exitCode: number, output: string): TestRun => ({
  title,
  files: [title],
  exitCode,
  signal: null,
  output,
  seconds: 1.6,
});
const good = run("a.test.js", 0, "  ok\n3 passed, 0 failed, 1 skipped\n");
const bad = run(
  "b.test.js",
  1,
  "  1 failing\nfailed: b waits: late\n4 passed, 1 failed, 0 skipped\n",
);

describe("the outcome of all test processes", () => {
  it("adds up what each process counted", () => {
    const { total, failures, flaky } = concludeRuns([good, bad], new Map());
    assert.deepEqual(total, { passed: 7, failed: 1, skipped: 1 });
    assert.deepEqual(failures, ["failed: b waits: late"]);
    assert.deepEqual(flaky, []);
  });

  it("counts a file's second run instead of its first, and names it as flaky when it passed", () => {
    const again = run("b.test.js", 0, "5 passed, 0 failed, 0 skipped\n");
    const { total, failures, flaky } = concludeRuns([good, bad], new Map([[bad, again]]));
    assert.deepEqual(total, { passed: 8, failed: 0, skipped: 1 });
    assert.deepEqual(failures, []);
    assert.deepEqual(flaky, [
      "flaky: b.test.js failed, and passed when it ran alone: failed: b waits: late",
    ]);
  });

  it("tells the second failure of a file that fails twice", () => {
    const again = run("b.test.js", 1, "failed: b ends: never\n4 passed, 1 failed, 0 skipped\n");
    const { total, failures, flaky } = concludeRuns([bad], new Map([[bad, again]]));
    assert.deepEqual(total, { passed: 4, failed: 1, skipped: 0 });
    assert.equal(failures.at(-1), "failed: b ends: never");
    assert.deepEqual(flaky, []);
  });

  it("names the signal that has killed a process", () => {
    const killed: TestRun = { ...good, exitCode: null, signal: "SIGKILL", output: "" };
    assert.deepEqual(concludeRuns([killed], new Map()).failures, [
      "failed: a.test.js ended without a result (SIGKILL)",
    ]);
  });

  it("takes a process that ended badly for a failure, whatever it counted", () => {
    const cases = [run("c", 1, "3 passed, 0 failed, 0 skipped\n"), run("d", 139, "no result")];
    assert.deepEqual(cases.map(hasFailed), [true, true]);
    assert.deepEqual(concludeRuns(cases, new Map()).total, { passed: 3, failed: 2, skipped: 0 });
  });
});

table("reportOf", reportOf, {
  "a passed file has one line": [good, "ok      2 s  a.test.js: 3 of 3"],
  "skipped tests are named": [
    { ...good, output: `skipped: a mounts\n${good.output}` },
    /3 of 3\nskipped: a mounts$/,
  ],
  "a failed file has all its output": [
    { ...bad, output: `a log\n${bad.output}` },
    `FAIL    2 s  b.test.js: 4 of 5\na log\n${bad.output}`,
  ],
  "a failed group has only its failures": [
    { ...bad, title: "unit", files: ["a", "b"], output: `  a passes\n${bad.output}` },
    `FAIL    2 s  unit (2 files): 4 of 5\n${bad.output}`,
  ],
  "a crashed group has its last words": [
    { ...bad, files: ["a", "b"], output: "out of memory" },
    /^FAIL .*\nout of memory$/,
  ],
});
