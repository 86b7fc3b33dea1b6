import { fuzzOnce } from "../support/fuzz/fuzz.ts";
import { fuzzTargets } from "../support/fuzz/fuzz-targets.ts";
import { seededRandom } from "../support/seeded-random.ts";

// The first inputs of seed 1; `test/support/fuzz/fuzz-main.ts` goes on for as long as one likes.
describe("wrong inputs end no parser", function () {
  this.timeout(60_000);

  // Mocha records whole stack traces, which makes a deeply nested YAML file with many errors take seconds.
  const { stackTraceLimit } = Error;
  before(() => {
    Error.stackTraceLimit = 10;
  });
  after(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });

  it("of those that people and clients reach", async () => {
    for (const target of await fuzzTargets()) {
      const random = seededRandom(1);
      for (let count = 0; count < 150; count += 1) await fuzzOnce(target, random);
    }
  });
});
