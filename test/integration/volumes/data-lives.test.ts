import assert from "node:assert/strict";
import { examples } from "../../support/data-lives/examples.ts";
import { Life } from "../../support/data-lives/life.ts";
import { RealGround } from "../../support/data-lives/real-ground.ts";
import { drawLife, type Step } from "../../support/data-lives/steps.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const firstSeed = wholeNumber("SKEP_TEST_SEED", 1);
const lives = wholeNumber("SKEP_TEST_LIVES", 1);
const length = wholeNumber("SKEP_TEST_STEPS", 8);

describe("the data of a project on real daemons", function () {
  this.timeout(0); // Each wait of a step has its limit.
  let ground: RealGround;
  beforeEach(async () => {
    ground = await RealGround.create();
  });
  afterEach(() => ground?.cluster.destroy());

  async function live(steps: readonly Step[] = []): Promise<void> {
    const { failure, story, events } = await new Life(ground).run(steps);
    assert.ok(failure === undefined, [...story, failure].join("\n"));
    assert.ok(events.includes("deploy succeeds"), story.join("\n"));
  }

  for (const name of [
    "an anonymous volume gets a name",
    "a deploy with a path of the host is retried",
    "a restore of two volumes is taken back",
  ])
    it(`comes along when ${name}`, () => live(examples[name]));

  for (let seed = firstSeed; seed < firstSeed + lives; seed += 1)
    it(`outlasts the ${length} steps of seed ${seed}`, () => live(drawLife(seed, length)));
});
