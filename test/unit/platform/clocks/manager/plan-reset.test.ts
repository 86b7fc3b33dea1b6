import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { AgreedTimeInput } from "../../../../../src/gen/skep/AgreedTime.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { planReset, writeReset } from "../../../../../src/platform/clocks/manager/plan-reset.ts";
import { swarmClockProblems } from "../../../../../src/platform/problems/manager/detection/node-problems.ts";
import { ensureSiteCa } from "../../../../../src/platform/sites/manager/certificates/site-ca.ts";
import { datedRoot } from "../../../../support/certificates/dated-root.ts";
import { aCluster, aNode } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { having, refused, table } from "../../../../support/tables.ts";

const dayMs = 86_400_000;
const leaderMs = Date.UTC(2026, 2, 1);
const aheadMs = 400 * dayMs;
const clocks = { leaderMs, clusterMs: leaderMs + aheadMs };

function storeWith(given: AgreedTimeInput) {
  const { store, seed } = createMemoryStore();
  const agreedTime = { at: toTimestamp(leaderMs), clusterAheadMs: aheadMs, ...given };
  const description = { hostname: "host1" };
  seed("cluster", aCluster({ agreedTime }));
  seed("node", aNode({ role: "MANAGER", description }), aNode({ id: "worker" }));
  seed(
    "expiry",
    { id: "right", lifetimeMs: dayMs, at: toTimestamp(leaderMs + dayMs) },
    { id: "wrong", lifetimeMs: dayMs, at: toTimestamp(leaderMs + aheadMs) },
  );
  return store;
}

table(
  "a reset of a cluster clock that is 400 days ahead",
  (given: Parameters<typeof storeWith>) => planReset(storeWith(...given).view(), clocks).plan,
  {
    "restarts only the countdowns that a wrong clock has set": [
      [{}],
      having({ toMs: leaderMs, stacks: ["wrong"], replacesSiteCa: false }),
    ],
    "ignores a worker's clock": [
      [{ wrongClocks: [{ nodeId: "worker", aheadMs }] }],
      having({ toMs: leaderMs }),
    ],
    "waits for a manager's clock": [
      [{ wrongClocks: [{ nodeId: "node1", aheadMs }] }],
      refused(/manager host1 is ahead/),
    ],
    "waits for a majority": [[{ at: toTimestamp(leaderMs - dayMs) }], refused(/not confirmed/)],
    "does not follow a leader that is behind": [
      [{ at: toTimestamp(leaderMs + dayMs), clusterAheadMs: aheadMs - dayMs }],
      refused(/not confirmed/),
    ],
  },
);

describe("the entry of a clock reset", () => {
  it("ends the problem, and replaces what cannot be set back", () => {
    const tx = storeWith({}).begin();
    const { certificatePem: certificate, privateKeyPem: key } = datedRoot(clocks.clusterMs);
    const before = { certificate, key };
    tx.update("cluster", { ...must(tx.cluster(), "the cluster"), siteCa: before });
    writeReset(tx, planReset(tx, clocks).plan);
    const { siteCa } = must(tx.cluster(), "the cluster");
    assert.deepEqual(swarmClockProblems(tx), []);
    assert.notEqual(siteCa?.certificate, before.certificate);
    assert.deepEqual(
      [tx.get("expiry", "wrong")?.at, !tx.get("expiry", "right")?.at],
      [null, false],
    );
  });

  it("keeps a CA for sites that was created under the wrong clock", () => {
    const tx = storeWith({}).begin();
    ensureSiteCa(tx, clocks.clusterMs);
    assert.equal(planReset(tx, clocks).plan.replacesSiteCa, false);
  });
});

table(
  "the problem of a cluster clock",
  (clusterAheadMs: number) => swarmClockProblems(storeWith({ clusterAheadMs }).view()),
  {
    "that is right": [0, []],
    "that is ahead": [aheadMs, having([{ text: /13 months ahead.*skep swarm reset-clock/ }])],
    "that is behind": [-dayMs, having([{ text: /24 hours behind.*clock of the leader/ }])],
  },
);
