import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { sorted } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { lackOf, needs } from "../../support/runner/portable.ts";
import {
  backgroundOf,
  chooseFiles,
  hasFreeLane,
  type Job,
  mainAbilities,
  nextJob,
  phases,
  planJobs,
  slowFiles,
  slowUnitTests,
  suiteOf,
  type TestFile,
  targetOf,
  targets,
} from "../../support/runner/test-plan.ts";

const folder = join(projectRoot, "test");

function jobsFor(files: readonly TestFile[], ...names: string[]): Job[] {
  const all = [...phases, ...phases.map(backgroundOf)];
  return all.flatMap((phase) => planJobs(phase, chooseFiles(files, names)));
}

describe("the plan of the tests", () => {
  const all = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => ({ path: path.replace(/ts$/, "js"), bytes: 0 }));
  const pathsFor = (...names: string[]) => jobsFor(all, ...names).flatMap(({ paths }) => paths);

  it("runs each file in exactly one target of make", () => {
    const want = sorted(all.map(({ path }) => path));
    assert.ok(want.includes("unit/support/test-plan.test.js"));
    assert.deepEqual(sorted(targets.flatMap((target) => pathsFor(target))), want);
    assert.deepEqual(sorted(pathsFor()), want);
  });

  it("names only files that exist", () => {
    const exists = (name: string) => existsSync(join(folder, `integration/${name}.test.ts`));
    assert.deepEqual(
      [...mainAbilities, ...slowFiles].filter((name) => !exists(name)),
      [],
    );
  });

  it("names only files that exist among those with needs", () => {
    const isStale = (start: string) => !all.some(({ path }) => path.startsWith(start));
    assert.deepEqual(Object.values(needs).flat().filter(isStale), []);
  });

  for (const [path, has, want] of [
    ["unit/tidy.test.js", [], undefined],
    ["contract/restic.test.js", ["/proc", "restic"], "root"],
    ["contract/restic.test.js", ["root", "restic"], "/proc"],
    ["contract/restic.test.js", ["root", "/proc"], "restic"],
    ["contract/restic.test.js", ["root", "/proc", "restic"], undefined],
    ["app/faults.test.js", ["root", "/proc"], "what the targets of make set up"],
  ] as const) {
    it(`finds that a machine with [${has}] lacks ${want ?? "nothing"} for ${path}`, () => {
      const hasProgram = (name: string) => has.some((one) => one === name);
      const machine = { isRoot: hasProgram("root"), hasProc: hasProgram("/proc"), hasProgram };
      assert.equal(lackOf(path, machine), want);
    });
  }

  it("leaves only slow unit tests out of the quick ones", () => {
    const quick = pathsFor("quick");
    const left = pathsFor("unit").filter((path) => !quick.includes(path));
    const reasons = left.map((path) => slowUnitTests.find((slow) => path.includes(slow)));
    assert.deepEqual(new Set(reasons), new Set(slowUnitTests));
  });

  const cases = [
    { given: "unit/raft/new.test.js", want: "test" },
    { given: "contract/new.test.js", want: "test" },
    { given: "simulation/new.test.js", want: "test" },
    { given: "integration/membership/cluster.test.js", want: "test" },
    { given: "integration/new.test.js", want: "test-full" },
    { given: "app/cluster.test.js", want: "test-full" },
  ];
  for (const { given, want } of cases) {
    it(`gives ${given} to make ${want}`, () => assert.equal(targetOf(given), want));
  }

  it("refuses a file outside all suites", () => {
    assert.throws(() => jobsFor([{ path: "other/a.test.js", bytes: 1 }], "unit"), /is in no suite/);
  });

  it("runs all files of a suite that is named", () => {
    const want = all.map(({ path }) => path).filter((path) => path.startsWith("integration/"));
    assert.deepEqual(sorted(pathsFor("integration")), sorted(want));
  });

  it("starts slow files first, and then large ones", () => {
    const paths = ["small", "consensus/recovery", "large"].map(
      (name) => `integration/${name}.test.js`,
    );
    const jobs = jobsFor(paths.map((path, bytes) => ({ path, bytes })));
    assert.deepEqual(
      jobs.map((job) => job.paths),
      [[paths[1]], [paths[2]], [paths[0]]],
    );
  });

  it("gives large and small files to each process that runs several", () => {
    const files = [1, 3, 2].map((bytes) => ({ path: `unit/${bytes}`, bytes }));
    assert.deepEqual(
      jobsFor(files).map((job) => job.paths),
      [["unit/3", "unit/1"], ["unit/2"]],
    );
  });

  it("opens further lanes only while the processors have time to spare", () => {
    const phase = { lanes: 2, lanesMax: 3, suites: [] };
    const freeAt = (spare: number) => [1, 2, 3].map((count) => hasFreeLane(phase, count, spare));
    assert.deepEqual(freeAt(0.02), [true, false, false]);
    assert.deepEqual(freeAt(0.9), [true, true, false]);
    assert.equal(hasFreeLane({ lanes: 1, suites: [] }, 1, 1), false);
  });

  it("passes over a suite whose lanes are taken", () => {
    const job = (path: string): Job => ({ suite: suiteOf(path), paths: [path] });
    const [app, other] = [job("app/b"), job("integration/a")];
    const taken = [job("app/a"), job("app/c")];
    assert.equal(nextJob([app, other], [job("integration/b")]), app);
    assert.equal(nextJob([app, other], taken), other);
    assert.equal(nextJob([app], taken), undefined);
  });
});
