import assert from "node:assert/strict";
import { isClusterError } from "../../../../src/base/errors.ts";
import { createCaState } from "../../../../src/manager/ca/ca-state.ts";
import { timestampMs } from "../../../../src/model/time.ts";
import { createControl } from "../../../../src/platform/wiring/manager/control/all-methods.ts";
import type { Store } from "../../../../src/store/store.ts";
import { CaFixture } from "../../../support/certificates/ca-fixtures.ts";
import { aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

describe("the CA on a manager that is not the leader", () => {
  const cases = [
    { name: "names the leader", leaderAddress: "10.0.0.2:2377", want: /not the leader/ },
    // A user who joins a node sees this text.
    {
      name: "says that there is no leader",
      leaderAddress: undefined,
      want: /no leader now; make sure/,
    },
  ];
  for (const { name, leaderAddress, want } of cases) {
    it(name, async () => {
      const state = createCaState({
        store: {} as Store,
        isLeader: () => false,
        leaderAddress: () => leaderAddress,
        readBarrier: async () => {},
      });
      await assert.rejects(state.ensureLeader(), (error: unknown) => {
        assert.ok(isClusterError(error, "NOT_LEADER"));
        assert.match(error.message, want);
        assert.equal(error.details["leaderAddress"], leaderAddress);
        return true;
      });
    });
  }
});

describe("a removed node whose certificate expiry was shortened before", () => {
  it("stays blocked until its last certificate has expired", async () => {
    const memory = createMemoryStore();
    const nowMs = memory.clock.now();
    const ca = new CaFixture(nowMs);
    memory.seed("cluster", ca.cluster());
    memory.seed("node", aNode({ id: "w1" }), aNode());
    const state = createCaState({
      store: memory.store,
      isLeader: () => true,
      leaderAddress: () => undefined,
      readBarrier: async () => {},
    });
    const hourMs = 3_600_000;
    for (const hours of [100, 1, 2]) {
      const { certificatePem } = ca.identity("w1", "worker", hours * hourMs);
      await state.setCertificate("w1", { certificate: Buffer.from(certificatePem) });
    }
    const { store, clock } = memory;
    const deps = { store, clock, random: seededRandom(7), readBarrier: async () => {} };
    await createControl(deps).removeNode({ ref: "w1", force: true });
    const [entry] = memory.store.view().cluster()?.blacklistedCertificates ?? [];
    assert.equal(timestampMs(entry?.expiry), nowMs + 100 * hourMs);
  });
});
