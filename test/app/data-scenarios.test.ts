import assert from "node:assert/strict";
import { RealDriver } from "../support/data-scenarios/real-driver.ts";
import { ScenarioRunner } from "../support/data-scenarios/runner.ts";
import { drawScenario } from "../support/data-scenarios/steps.ts";
import { seededRandom } from "../support/seeded-random.ts";
import { wholeNumber } from "../support/whole-number.ts";
import { Databases } from "./databases.ts";
import { shopArchive } from "./shop-images.ts";

const seed = wholeNumber("SKEP_TEST_SEED", 2);
const length = wholeNumber("SKEP_TEST_STEPS", 6);

describe("PostgreSQL, Redis and SQLite beside a generated project", function () {
  this.timeout(0); // Each wait of a step has its limit.
  let driver: RealDriver;
  before(async () => {
    await shopArchive();
    driver = await RealDriver.create();
  });
  after(() => driver?.cluster.destroy());

  it(`keep every committed row through the ${length} steps of seed ${seed}`, async () => {
    const databases = new Databases(driver, seededRandom(seed));
    await databases.start();
    driver.afterStep = () => databases.afterStep();
    const { failure, transcript } = await new ScenarioRunner(driver).run(
      drawScenario(seed, length),
    );
    assert.ok(failure === undefined, [...transcript, failure].join("\n"));
  });
});
