import assert from "node:assert/strict";
import { examples } from "../../support/data-scenarios/examples.ts";
import { RealDriver } from "../../support/data-scenarios/real-driver.ts";
import { ScenarioRunner } from "../../support/data-scenarios/runner.ts";
import type { Step } from "../../support/data-scenarios/step.ts";
import { drawScenario } from "../../support/data-scenarios/steps.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const firstSeed = wholeNumber("SKEP_TEST_SEED", 1);
const scenarios = wholeNumber("SKEP_TEST_SEEDS", 1);
const length = wholeNumber("SKEP_TEST_STEPS", 8);

describe("the data of a project on real daemons", function () {
  this.timeout(0); // Each wait of a step has its limit.
  let driver: RealDriver;
  beforeEach(async () => {
    driver = await RealDriver.create();
  });
  afterEach(() => driver?.cluster.destroy());

  async function run(steps: readonly Step[] = []): Promise<void> {
    const { failure, transcript, events } = await new ScenarioRunner(driver).run(steps);
    assert.ok(failure === undefined, [...transcript, failure].join("\n"));
    assert.ok(events.includes("deploy succeeds"), transcript.join("\n"));
  }

  for (const name of [
    "an anonymous volume gets a name",
    "a deploy with a path of the host is retried",
    "a restore of two volumes is taken back",
  ])
    it(`comes along when ${name}`, () => run(examples[name]));

  for (let seed = firstSeed; seed < firstSeed + scenarios; seed += 1)
    it(`outlasts the ${length} steps of seed ${seed}`, () => run(drawScenario(seed, length)));
});
