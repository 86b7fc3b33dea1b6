import assert from "node:assert/strict";
import { Play } from "../../support/changes/play.ts";
import { RealGround } from "../../support/changes/real-ground.ts";
import { drawScenario } from "../../support/changes/steps.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const firstSeed = wholeNumber("SKEP_TEST_SEED", 1);
const seeds = wholeNumber("SKEP_TEST_LIVES", 1);
const length = wholeNumber("SKEP_TEST_STEPS", 6);

describe("the commands of a team on real daemons", function () {
  this.timeout(0); // Each wait of a step has its limit.
  let cluster: TestCluster;
  beforeEach(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    await cluster.heartbeatEvery("60s");
  });
  afterEach(() => cluster?.destroy());

  for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
    it(`change only what they ask for in the ${length} steps of seed ${seed}`, async () => {
      const play = new Play(new RealGround(cluster.first), drawScenario(seed, length));
      const failure = await play.run();
      assert.ok(failure === undefined, [...play.story, failure].join("\n"));
    });
  }
});
