import assert from "node:assert/strict";
import { concludeRuns, hasFailed, type TestRun } from "../../support/runner/test-runs.ts";

const run = (title: string, exitCode: number, output: string): TestRun => ({
  title,
  files: [title],
  exitCode,
  output,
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
    assert.deepEqual(failures, [
      "--- b.test.js (exit code 1)\n  1 failing\n4 passed, 1 failed, 0 skipped\n",
      "failed: b waits: late",
    ]);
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

  it("takes a process that ended badly for a failure, whatever it counted", () => {
    const cases = [run("c", 1, "3 passed, 0 failed, 0 skipped\n"), run("d", 139, "no result")];
    assert.deepEqual(cases.map(hasFailed), [true, true]);
    assert.deepEqual(concludeRuns(cases, new Map()).total, { passed: 3, failed: 2, skipped: 0 });
  });
});
