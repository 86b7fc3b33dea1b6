import assert from "node:assert/strict";
import { createRootCa } from "../../../../src/ca/issuing/root-ca.ts";
import type { ClusterInput } from "../../../../src/gen/skep/Cluster.ts";
import type { Node } from "../../../../src/gen/skep/Node.ts";
import type { NodeSpecInput } from "../../../../src/gen/skep/NodeSpec.ts";
import type { Volume } from "../../../../src/gen/skep/Volume.ts";
import { clusterMethods, withoutKeys } from "../../../../src/manager/control/clusters.ts";
import { nodeMethods } from "../../../../src/manager/control/nodes.ts";
import { aCluster, aNode } from "../../../support/fakes/builders.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { aHolder, aHost, aVolume, down } from "../../../support/fakes/states.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { usedBy } from "../../platform/storage/manager/volumes/mounting-services.ts";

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

describe("the removal of a node while a service needs a volume", () => {
  function remove(ref: string, other: Node) {
    const { store, seed, clock } = createMemoryStore();
    seed("node", aHolder(1, [{}], down), other);
    seed("volume", aVolume(usedBy("db")));
    return nodeMethods({ ...unused, store, clock }).removeNode({ ref, force: false });
  }

  it("is refused if others have only other copies", () =>
    assert.rejects(remove("node1", aHolder(2)), /db names: bring/));

  it("is allowed once its host has joined again", () =>
    assert.doesNotReject(remove("node1", aHolder(2, [{ id: "copy1" }]))));
});

describe("the label of a drain that stops blocked tasks", () => {
  const annotations = { labels: { "skep.drain": "stop-blocked" } };
  const rows = [
    ["lasts during the drain", "DRAIN", "stop-blocked"],
    ["ends with it", "ACTIVE", undefined],
  ] as const;
  for (const [name, availability, want] of rows)
    it(name, async () => {
      const { store, seed, clock } = createMemoryStore();
      seed("node", aHost(1, {}, { spec: { annotations, availability: "DRAIN" } }));
      const { spec } = aNode({ spec: { annotations, availability } });
      const { node } = await nodeMethods({ ...unused, store, clock }).updateNode(
        partOf({ nodeId: "node1", version: { index: 1 }, spec }),
      );
      assert.equal(node?.spec?.annotations?.labels["skep.drain"], want);
    });
});

const [key, noKey] = [Buffer.from("key"), Buffer.alloc(0)];

table("the cluster in a response", (given: ClusterInput) => withoutKeys(aCluster(given)), {
  "lacks the webhook": [{ webhook: {} }, having({ webhook: null })],
  "lacks the repository's password": [
    { repository: { id: "r", nodePassword: "p" } },
    having({ repository: { id: "r", nodePassword: "" } }),
  ],
  "lacks the key of the ACME account": [
    { acme: { accountKey: "k" } },
    having({ acme: { accountKey: "", binding: undefined } }),
  ],
  "lacks the key of the sites' CA": [{ siteCa: { key: "k" } }, having({ siteCa: { key: "" } })],
  "lacks the signing key": [
    { spec: { ca: { signingCaKey: key } } },
    having({ spec: { ca: { signingCaKey: noKey } } }),
  ],
  "lacks the root's key": [
    { rootCa: { caKey: key } },
    having({ rootCa: { caKey: noKey, rotation: null } }),
  ],
  "gains no settings": [{}, aCluster()],
});

describe("the removal of a node without the home of a volume", () => {
  it("is allowed, and blocks its certificates until the last expires", async () => {
    const { store, seed, clock } = createMemoryStore();
    const certificate = {
      certificate: Buffer.from(createRootCa(clock.now()).certificatePem),
      allEndedAt: { seconds: 9e9 },
    };
    seed("cluster", aCluster());
    seed("node", aHost(2, {}, { ...down, certificate }));
    seed("volume", aVolume(usedBy("db")));
    await nodeMethods({ ...unused, store, clock }).removeNode({ ref: "node2", force: false });
    assert.equal(store.view().cluster()?.blacklistedCertificates[0]?.expiry?.seconds, 9e9);
  });
});
