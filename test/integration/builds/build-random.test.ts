import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import {
  builtFacts,
  described,
  edited,
  randomBase,
  randomBuild,
} from "../../support/builds/random-builds.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { differences } from "../../support/images/image-facts.ts";
import { seededRandom } from "../../support/seeded-random.ts";

// All seeds share one cache, so a step of one Dockerfile may meet a similar one of another. bench/builds/random.ts
// tries as many as one likes.
describe("a random Dockerfile", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 1, images: [{ tag: randomBase }] });
    daemon = must(cluster.spares[0], "the daemon");
  });
  after(async () => await cluster?.destroy());

  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`gives the same image with and without the cache after each edit, with seed ${seed}`, async () => {
      const random = seededRandom(seed);
      const first = randomBuild(random, true);
      const original = await builtFacts(daemon, first, { nocache: "1" });
      assert.equal(original.error, "", described(first));
      let build = first;
      for (let count = 0; count < 3; count += 1) {
        build = edited(build, random);
        const cached = await builtFacts(daemon, build);
        const fresh = await builtFacts(daemon, build, { nocache: "1" });
        assert.deepEqual(
          differences(cached.facts, fresh.facts),
          [],
          described(build) + cached.error + fresh.error,
        );
      }
      const undone = await builtFacts(daemon, first);
      assert.match(undone.output, /Using cache/);
      assert.deepEqual(differences(undone.facts, original.facts), [], described(first));
    });
  }
});
