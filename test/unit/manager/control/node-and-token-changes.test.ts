import assert from "node:assert/strict";
import { createRootCa } from "../../../../src/ca/issuing/root-ca.ts";
import type { Node } from "../../../../src/gen/skep/Node.ts";
import type { NodeSpecInput } from "../../../../src/gen/skep/NodeSpec.ts";
import type { Volume } from "../../../../src/gen/skep/Volume.ts";
import { clusterMethods } from "../../../../src/manager/control/clusters.ts";
import { nodeMethods } from "../../../../src/manager/control/nodes.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { aHost, aVolume, down } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { partOf } from "../../../support/tables.ts";

const unused = { readBarrier: async () => {}, random: seededRandom(1) };

describe("the removal of a node", () => {
  function remove(...volumes: Volume[]) {
    const { store, seed, clock } = createMemoryStore(new FakeClock(5000));
    const blacklistedCertificates = [1, 9].map((seconds) => ({
      nodeId: `until${seconds}`,
      expiry: { seconds },
    }));
    seed("cluster", aCluster({ blacklistedCertificates }));
    seed("node", aNode(down));
    seed("volume", ...volumes);
    return nodeMethods({ ...unused, store, clock })
      .removeNode({ ref: "node1", force: false })
      .then(() => store.view());
  }

  it("blocks its certificate for 90 days, and forgets expired ones", async () => {
    const blocked = (await remove()).cluster()?.blacklistedCertificates;
    assert.deepEqual(
      blocked?.map(({ nodeId, expiry }) => [nodeId, expiry?.seconds]),
      [
        ["until9", 9],
        ["node1", 5 + 90 * 86_400],
      ],
    );
  });

  it("is not held up by an unused volume", async () => {
    assert.equal((await remove(aVolume())).count("node"), 0);
  });

  it("is refused with the number of volumes that services need", async () => {
    const users = [{ service: "db", isCurrent: true }];
    await assert.rejects(
      remove(aVolume({ users }), aVolume({ id: "logs", name: "logs", users })),
      /db names, and of 1 more:/,
    );
  });
});

describe("the update of a node", () => {
  function change(spec: NodeSpecInput, ...others: Node[]) {
    const { store, seed, clock } = createMemoryStore();
    seed("node", aManager(1), aHost(9), ...others);
    return nodeMethods({ ...unused, store, clock }).updateNode(
      partOf({ nodeId: "node1", version: { index: 1 }, spec: aNode({ spec }).spec }),
    );
  }

  it("does not count a worker as a remaining manager", () =>
    assert.rejects(change({ desiredRole: "WORKER" }), /last manager/));

  it("does not count a worker in the quorum", async () => {
    assert.equal(
      (await change({ desiredRole: "WORKER" }, aManager(2))).node?.spec?.desiredRole,
      "WORKER",
    );
  });

  it("refuses an unknown value of the drain label", () =>
    assert.rejects(
      change({
        desiredRole: "MANAGER",
        availability: "DRAIN",
        annotations: { labels: { "skep.drain": "x" } },
      }),
      /skep\.drain/,
    ));
});

describe("the rotation of the managers' join token", () => {
  it("keeps that of the workers", async () => {
    const { store, seed, clock } = createMemoryStore();
    const caCert = Buffer.from(createRootCa(clock.now()).certificatePem);
    seed("cluster", aCluster({ rootCa: { caCert, joinTokens: { worker: "w", manager: "m" } } }));
    const { cluster } = await clusterMethods({ ...unused, store, clock }).updateCluster(
      partOf({
        clusterId: "",
        version: { index: 1 },
        spec: aCluster().spec,
        rotateManagerToken: true,
      }),
    );
    assert.equal(cluster?.rootCa?.joinTokens?.worker, "w");
    assert.match(cluster?.rootCa?.joinTokens?.manager ?? "", /TKN-/);
  });
});

function aManager(n: number): Node {
  return aHost(
    n,
    {},
    { spec: { desiredRole: "MANAGER" }, managerStatus: { raftId: n, reachability: "REACHABLE" } },
  );
}
