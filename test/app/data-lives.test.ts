import assert from "node:assert/strict";
import { Life } from "../support/data-lives/life.ts";
import { RealGround } from "../support/data-lives/real-ground.ts";
import { drawLife } from "../support/data-lives/steps.ts";
import { seededRandom } from "../support/seeded-random.ts";
import { wholeNumber } from "../support/whole-number.ts";
import { Databases } from "./databases.ts";
import { shopArchive } from "./shop-images.ts";

const seed = wholeNumber("SKEP_TEST_SEED", 2);
const length = wholeNumber("SKEP_TEST_STEPS", 6);

describe("PostgreSQL, Redis and SQLite beside a generated project", function () {
  this.timeout(0); // Each wait of a step has its limit.
  let ground: RealGround;
  before(async () => {
    await shopArchive();
    ground = await RealGround.create();
  });
  after(() => ground?.cluster.destroy());

  it(`keep every committed row through the ${length} steps of seed ${seed}`, async () => {
    const databases = new Databases(ground, seededRandom(seed));
    await databases.start();
    ground.afterStep = () => databases.afterStep();
    const { failure, story } = await new Life(ground).run(drawLife(seed, length));
    assert.ok(failure === undefined, [...story, failure].join("\n"));
  });
});
