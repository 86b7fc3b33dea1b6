import { runAutoscaleScenario } from "../simulator/autoscale/scenario.ts";

const seeds = 5;

describe("autoscaling in a simulated cluster", function () {
  this.timeout(0); // Simulated time limits a run.

  for (let seed = 1; seed <= seeds; seed += 1) {
    it(`copes with lost leaders, dead agents and an update (seed ${seed})`, async () => {
      await runAutoscaleScenario(seed);
    });
  }
});
