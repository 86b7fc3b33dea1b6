import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { sorted } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { declaredPrograms, programsOfGroup } from "../../support/runner/declared-programs.ts";
import { groups, planJobs } from "../../support/runner/jobs.ts";
import { missingRequirement, requirements, rootFiles } from "../../support/runner/requirements.ts";
import { isListed, partOf } from "../../support/runner/suites.ts";
import { listTestFiles } from "../../support/runner/test-files.ts";
import { ciFiles, selectFiles, slowFiles, smokeFiles, tierOf } from "../../support/runner/tiers.ts";
import { refused, table } from "../../support/tables.ts";

const read = (path: string) => readFileSync(join(projectRoot, path), "utf8");

describe("the tiers of the tests", () => {
  const all = listTestFiles();
  const filesOf = (name: string) =>
    planJobs(selectFiles(all, [name])).flatMap(({ files }) => files);
  const partsOf = (files: readonly string[]) => sorted(new Set(files.map(partOf)));

  it("give each file to exactly one of make test, test-full and test-arm64", () => {
    assert.ok(all.includes("unit/support/tiers"));
    assert.deepEqual(sorted(["test", "test-full", "arm64"].flatMap(filesOf)), sorted(all));
  });

  it("name only files and folders that exist", () => {
    const entries = [slowFiles, rootFiles, groups, ...Object.values(requirements)].flat();
    assert.deepEqual(
      entries.filter((entry) => !all.some((file) => isListed(file, [entry]))),
      [],
    );
    assert.deepEqual(
      [...smokeFiles, ...ciFiles].filter((file) => !all.includes(file)),
      [],
    );
  });

  it("require only programs that make test installs", () => {
    const installed = ["/proc", ...programsOfGroup("test")];
    assert.deepEqual(
      Object.keys(requirements).filter((name) => !installed.includes(name)),
      [],
    );
  });

  it("cover every area in CI", () => {
    const areasOf = (files: string[]) =>
      partsOf(files.filter((file) => isListed(file, ["integration"])));
    assert.deepEqual(areasOf(filesOf("test-ci")), areasOf(all));
  });

  it("have a job in GitHub's workflow for each part", () => {
    const { jobs } = parse(read(".github/workflows/ci.yml"));
    assert.deepEqual(sorted(jobs["test-full"].strategy.matrix.part), partsOf(filesOf("test-full")));
  });

  // The fast tier never runs as root, so such a test would never run at all.
  it("have no fast test that skips itself without root", () => {
    const skips = (file: string) => /(uid|isRoot).*\.skip\(/.test(read(`test/${file}.test.ts`));
    assert.ok(skips("contract/restic"));
    assert.deepEqual(filesOf("fast").filter(skips), []);
  });
});

table("tierOf", tierOf, {
  "a new unit test": ["unit/raft/new", "fast"],
  "a new contract test": ["contract/new", "fast"],
  "a slow file": ["contract/acme", "ci"],
  "a file whose name only starts like a slow one": ["contract/acme-new", "fast"],
  "a file in a slow folder": ["unit/cli/env/new", "ci"],
  "a file that needs root": ["unit/image/unpack", "ci"],
  "a new simulation": ["simulation/new", "full"],
  "the cluster": ["integration/membership/cluster", "smoke"],
  "a new test of real daemons": ["integration/routes/new", "full"],
  "a new scenario": ["app/cluster", "full"],
  "a file outside all suites": ["other/new", refused(/is in no suite/)],
});

table("partOf", partOf, {
  "a suite": ["unit/raft/new", "unit"],
  "an area": ["integration/clients/docker-api/new", "clients"],
  "a file outside all areas": ["integration/new", refused(/is in no area/)],
});

const [fast, smoke, ci, full] = [
  "unit/new",
  "integration/membership/cluster",
  "simulation/raft-sim",
  "integration/membership/new",
];

table("selectFiles", (names: string[]) => selectFiles([fast, smoke, ci, full], names), {
  "npm test": [["fast"], [fast]],
  "make test": [["test"], [fast, smoke]],
  "make test-ci": [["test-ci"], [fast, smoke, ci]],
  "make test-full": [["test-full"], [ci, full]],
  "an area, in all tiers": [["membership"], [smoke, full]],
  "all areas": [["integration"], [smoke, full]],
  "several parts": [
    ["unit", "simulation"],
    [fast, ci],
  ],
  "an unknown part": [
    ["unit", "member"],
    refused(/"member"; choose from integration, membership, simulation, unit$/),
  ],
  "no name": [[], refused(/choose from/)],
});

table(
  "declaredPrograms",
  (files: string[]) => {
    const declared = declaredPrograms(files);
    const samples = ["node", "sh", "openssl", "haproxy", "setfacl"];
    return declared && samples.filter((name) => declared.includes(name));
  },
  {
    "a fast file": [[fast], ["node", "sh"]],
    "a fast file with a requirement": [["unit/ca/signer"], ["node", "sh", "openssl"]],
    "a smoke test": [[smoke], ["node", "sh", "openssl", "haproxy"]],
    "a file of CI": [[ci], undefined],
  },
);

table(
  "missingRequirement",
  ([file, ...present]: [string, ...string[]]) =>
    missingRequirement(file, {
      hasProc: present.includes("/proc"),
      hasProgram: (name) => present.includes(name),
    }),
  {
    "a file without requirements": [["unit/tidy"], undefined],
    "no /proc": [["contract/rpc/rpc", "openssl"], "/proc"],
    "a missing program": [["contract/rpc/rpc", "/proc"], "openssl"],
    "a machine with both": [["contract/rpc/rpc", "/proc", "openssl"], undefined],
  },
);
