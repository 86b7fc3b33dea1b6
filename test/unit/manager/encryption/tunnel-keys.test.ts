import assert from "node:assert/strict";
import type { ClusterInput } from "../../../../src/gen/skep/Cluster.ts";
import { withoutKeys } from "../../../../src/manager/control/clusters.ts";
import {
  nextTunnelKeys,
  renewalMs,
  tunnelKeysReconciler,
} from "../../../../src/manager/encryption/tunnel-keys.ts";
import { tunnelProblems } from "../../../../src/platform/problems/manager/detection/traffic-problems.ts";
import { aCluster, aNetwork, aNode } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

describe("the keys of encrypted networks", () => {
  const startMs = 1_700_000_000_000;
  const nodesOf = (ids: string[]) => ids.map((id) => aNode({ id }));
  const tunnelKeys = nextTunnelKeys(aCluster(), nodesOf(["b", "a", "c"]), { nowMs: startMs }, () =>
    Buffer.from("old"),
  );
  const next = (given: ClusterInput, afterMs: number, nodeIds = ["a", "b", "c"]) =>
    nextTunnelKeys(
      aCluster({ tunnelKeys, ...given }),
      nodesOf(nodeIds),
      { nowMs: startMs + afterMs },
      () => Buffer.from("new"),
    );

  it("stay as they are until a renewal is due", () => {
    assert.deepEqual(next({}, renewalMs - 1), aCluster({ tunnelKeys }).tunnelKeys);
  });

  it("are deleted when no encrypted network is left", async () => {
    const memory = createMemoryStore();
    memory.seed("cluster", aCluster({ tunnelKeys }));
    const { changes } = tunnelKeysReconciler(seededRandom(1), () => true).reconcile(
      memory.store.view(),
      "keys",
      { nowMs: startMs, newId: () => "" },
    );
    await memory.store.batch(changes);
    assert.ok(!memory.store.view().cluster()?.tunnelKeys);
  });

  const renewals: readonly { name: string; given?: ClusterInput; afterMs?: number }[] = [
    { name: "after twelve hours", afterMs: renewalMs },
    { name: "when their date is far ahead", afterMs: -renewalMs },
    { name: "with the root CA", given: { rootCa: { caCertDigest: "other" } } },
    { name: "when a manager has left", given: { removedRaftIds: [{ raftId: 7 }] } },
  ];
  for (const { name, given = {}, afterMs = 0 } of renewals) {
    it(`are renewed once ${name}`, () => {
      const renewed = next(given, afterMs);
      assert.deepEqual([renewed.identitySeed, renewed.pairSeed].map(String), ["old", "new"]);
      assert.deepEqual(next({ ...given, tunnelKeys: renewed }, afterMs + 1), renewed);
    });
  }

  for (const [name, node, isPostponed] of [
    ["wait for a host that serves without its daemon", {}, true],
    ["do not wait for a dead host", { status: { state: "DOWN" } }, false],
    ["do not wait for a drained node", { spec: { availability: "DRAIN" } }, false],
  ] as const) {
    it(name, () => {
      const memory = createMemoryStore();
      memory.seed(
        "cluster",
        aCluster({
          tunnelKeys: { ...tunnelKeys, nodeNumbers: { a: 1 } },
          removedRaftIds: [{ raftId: 7 }],
        }),
      );
      memory.seed(
        "network",
        aNetwork({ spec: { driver: { name: "overlay", options: { encrypted: "" } } } }),
      );
      memory.seed(
        "node",
        aNode({ id: "a", status: { state: "DOWN", hostAnswers: true }, ...node }),
      );
      const view = memory.store.view();
      const context = { nowMs: startMs + renewalMs, newId: () => "" };
      const { changes, wakeAtMs } = tunnelKeysReconciler(seededRandom(1), () => true).reconcile(
        view,
        "keys",
        context,
      );
      assert.deepEqual(
        [changes.length, wakeAtMs, tunnelProblems(view).length],
        isPostponed ? [0, undefined, 1] : [1, startMs + 2 * renewalMs, 0],
      );
    });
  }

  it("wait for a node that has lost its session, and is not down yet", () => {
    const { seed, store } = createMemoryStore();
    seed("cluster", aCluster({ tunnelKeys, removedRaftIds: [{ raftId: 7 }] }));
    seed(
      "network",
      aNetwork({ spec: { driver: { name: "overlay", options: { encrypted: "" } } } }),
    );
    for (const node of nodesOf(["a", "b", "c"])) seed("node", node);
    const decide = (absentId: string) =>
      tunnelKeysReconciler(seededRandom(1), (id) => id !== absentId).reconcile(
        store.view(),
        "keys",
        {
          nowMs: startMs,
          newId: () => "",
        },
      );
    assert.deepEqual(decide("b"), { changes: [], wakeAtMs: startMs + 1_000 });
    assert.equal(decide("").changes.length, 1);
  });

  it("keep the numbers of nodes, and give free ones to new nodes", () => {
    assert.deepEqual(next({}, 0, ["e", "c", "d", "a"]).nodeNumbers, { a: 1, c: 3, d: 2, e: 4 });
  });

  it("are left out of responses", () => {
    assert.equal(withoutKeys(aCluster({ tunnelKeys })).tunnelKeys, null);
  });
});
