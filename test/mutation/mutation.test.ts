import { strict as assert } from "node:assert";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { must } from "../../src/base/assert.ts";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import { coreMutants } from "./core-mutants.ts";
import { type Finding, look } from "./finders.ts";
import type { Finder, Mutant } from "./mutant.ts";
import { applyMutant, copyTree, removeTree } from "./mutant-copy.ts";
import { storageMutants } from "./storage-mutants.ts";
import { transportMutants } from "./transport-mutants.ts";

const mutants = [...coreMutants, ...storageMutants, ...transportMutants];
/** The number of copies of the code, in which mutants are tested in parallel. */
const copies = 2;
const allFinders: readonly Finder[] = [
  "directed",
  "golden",
  "driver",
  "storage",
  "transport",
  "simulation",
];
// With MUTATION_ALL=1, every finder runs on every mutant, and only the results are printed.
const isSurvey = process.env["MUTATION_ALL"] === "1";

// Each mutant is a deliberate bug that the tests must detect.
describe("mutants of raft", function () {
  this.timeout(0);
  const dist = join(dirname(fileURLToPath(import.meta.url)), "../..");
  const results = new Map<string, Promise<readonly Finding[]>>();
  const folders: string[] = [];

  before(async () => {
    for (let copy = 0; copy < copies; copy += 1) {
      const folder = await mkdtemp(join(tmpdir(), "skep-mutants-"));
      folders.push(folder);
      await copyTree(dist, projectRoot, folder);
    }
  });

  after(() => Promise.all(folders.map(removeTree)));

  it("are the only failures: the unchanged code passes", async () => {
    const findings = await look(allFinders, must(folders[0], "copy"), projectRoot);
    const found = findings.filter((finding) => finding.found !== undefined);
    assert.deepEqual(found, []);
    startAll();
  });

  /** Tests the mutants, one at a time in each copy. */
  function startAll(): void {
    const settle = new Map<string, (result: Promise<readonly Finding[]>) => void>();
    for (const { name } of mutants) {
      results.set(name, new Promise((resolve) => settle.set(name, resolve)));
    }
    const queue = [...mutants];
    const work = async (folder: string): Promise<void> => {
      for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
        const result = tryMutant(mutant, folder);
        settle.get(mutant.name)?.(result);
        await result.catch(() => {}); // reported by the mutant's own test
      }
    };
    for (const folder of folders) void work(folder);
  }

  async function tryMutant(mutant: Mutant, folder: string): Promise<readonly Finding[]> {
    const undo = await applyMutant(folder, mutant);
    try {
      return await look(isSurvey ? allFinders : mutant.foundBy, folder, projectRoot);
    } finally {
      await undo();
    }
  }

  for (const { name } of mutants) {
    it(name, async () => {
      const findings = await must(results.get(name), "result");
      process.stdout.write(`        ${describeFindings(findings)}\n`);
      const missed = findings.filter(({ found }) => found === undefined);
      if (!isSurvey) assert.deepEqual(missed, [], "the mutant was not detected");
      assert.ok(findings.length > 0, "no finder ran");
    });
  }

  it("have unique names", () => {
    assert.equal(new Set(mutants.map(({ name }) => name)).size, mutants.length);
  });
});

/** Lists the finders without their error messages, which could be mistaken for failures of this test. */
function describeFindings(findings: readonly Finding[]): string {
  const names = findings.flatMap(({ finder, found }) => {
    if (found === undefined) return [];
    const seed = /^seed \d+/.exec(found)?.[0];
    return finder === "simulation" && seed !== undefined ? [`${finder} (${seed})`] : [finder];
  });
  return names.length === 0 ? "detected by nothing" : `detected by ${names.join(", ")}`;
}
