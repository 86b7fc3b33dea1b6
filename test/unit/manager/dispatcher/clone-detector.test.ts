import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { CloneDetector } from "../../../../src/manager/dispatcher/clone-detector.ts";
import { settle } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const holder = { sessionId: "s1", address: "10.0.0.1" };
const newcomer = { sessionId: "", address: "10.0.0.2" };

describe("a second agent of a node", () => {
  function arrive(caller = newcomer) {
    const { store, clock } = createMemoryStore();
    const deps = { store, clock, random: seededRandom(1), log: silentLogger };
    const calls = new CloneDetector(deps, () => {});
    const stream = new AbortController();
    calls.trackSession("n", holder, stream.signal);
    let outcome = "waits";
    calls.admit("n", caller).then(
      () => {
        outcome = "admitted";
      },
      (error: Error) => {
        outcome = error.message;
      },
    );
    const answer = () => calls.recordResponse("n", calls.sessionFieldsFor("n").rollCall ?? "");
    return { calls, clock, stream, answer, outcome: () => settle().then(() => outcome) };
  }

  const copies = {
    "a copy of the disk": newcomer,
    "a copy behind the same NAT": { ...newcomer, address: holder.address },
    "a copy of the running machine": { ...newcomer, sessionId: holder.sessionId },
  };
  for (const [name, caller] of Object.entries(copies)) {
    it(`is refused if it is ${name}`, async () => {
      const { answer, outcome } = arrive(caller);
      answer();
      assert.match(await outcome(), /^node n was already running at 10\.0\.0\.1.*swarm claim/);
    });
  }

  it("is admitted at once if it is the holder on a new connection", async () => {
    assert.equal(await arrive(holder).outcome(), "admitted");
  });

  it("is admitted as soon as the holder's stream closes", async () => {
    const { stream, outcome } = arrive();
    assert.equal(await outcome(), "waits");
    stream.abort();
    assert.equal(await outcome(), "admitted");
  });

  it("is admitted when the holder's machine has vanished, whatever old answer arrives", async () => {
    const { calls, clock, outcome } = arrive();
    calls.recordResponse("n", "earlier");
    await clock.run(4_000);
    assert.equal(await outcome(), "waits");
    await clock.run(1_100);
    assert.equal(await outcome(), "admitted");
  });
});
