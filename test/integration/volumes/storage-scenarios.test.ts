import assert from "node:assert/strict";
import { StorageRunner } from "../../support/data-scenarios/storage/runner.ts";
import { drawStorageScenario } from "../../support/data-scenarios/storage/scenario.ts";
import { StorageCluster } from "../../support/data-scenarios/storage/storage-cluster.ts";
import { canMount, fileSystemKinds } from "../../support/volumes/loop-file-system.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const firstSeed = wholeNumber("SKEP_TEST_SEED", 1);
const scenarios = wholeNumber("SKEP_TEST_SEEDS", 3);
const length = wholeNumber("SKEP_TEST_STEPS", 2);
const build = process.env["SKEP_TEST_BUILD"];
const available = fileSystemKinds.filter(canMount);

describe(`a volume on ${available.join(", ")}, with full disks and faulty listings`, function () {
  this.timeout(0); // Each wait of a step has its limit.
  let storage: StorageCluster | undefined;
  before(function () {
    if (available.length === 0) this.skip();
  });
  afterEach(() => storage?.cluster.destroy());

  for (let seed = firstSeed; seed < firstSeed + scenarios; seed += 1)
    it(`keeps its files and its backups in seed ${seed}`, async () => {
      const scenario = drawStorageScenario(seed, length, available);
      storage = await StorageCluster.create(scenario, build ? { build } : {});
      const { failure, transcript, events } = await new StorageRunner(storage, scenario).run();
      if (process.env["SKEP_TEST_TRANSCRIPT"]) console.log([...transcript, ...events].join("\n"));
      assert.ok(failure === undefined, [...transcript, failure].join("\n"));
      assert.ok(events.includes("retained backup restored"), transcript.join("\n"));
    });
});
