import assert from "node:assert/strict";
import { AssignmentIndex } from "../../../../src/manager/dispatcher/assignment-index.ts";
import { NodeAssignments } from "../../../../src/manager/dispatcher/node-assignments.ts";
import { aCluster, aNetwork, aNode, aTask } from "../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";

describe("the assignments of an encrypted network", () => {
  const network = aNetwork({
    spec: { annotations: { name: "n" }, driver: { options: { encrypted: "" } } },
  });
  const nodeNumbers = { a: 1, b: 2, c: 3, old: 4 };
  const memory = createMemoryStore();
  memory.seed("network", network);
  memory.seed(
    "cluster",
    aCluster({ tunnelKeys: { identitySeed: "AAAA", pairSeed: "BBBB", nodeNumbers } }),
  );
  for (const [id, slot] of Object.entries(nodeNumbers)) {
    const description = { hostname: id, ...(id === "old" ? {} : { wireguardPort: 50_000 + slot }) };
    const networks = [{ networkId: network.id, addresses: [`10.0.1.1${slot}/24`] }];
    memory.seed("node", aNode({ id, description, role: "MANAGER" }));
    memory.seed("task", aTask({ id, slot, nodeId: id, networks }));
  }
  const view = memory.store.view();
  const index = new AssignmentIndex();
  index.load(view);
  const sentTo = (nodeId: string) =>
    new NodeAssignments(nodeId)
      .collect({ view, index, held: new Set() })
      .map(({ assignment }) => assignment);
  const networkOf = (nodeId: string) => sentTo(nodeId).find((item) => item?.network)?.network;
  const peerOf = (nodeId: string, otherId: string) =>
    sentTo(nodeId).find((item) => item?.endpoint?.nodeId === otherId)?.endpoint?.peer;

  it("give both nodes of a pair the same key, and each other's address and port", () => {
    assert.equal(peerOf("a", "b")?.presharedKey, peerOf("b", "a")?.presharedKey);
    for (const end of [peerOf("a", "b"), networkOf("b")?.tunnel]) {
      assert.deepEqual([end?.address, end?.port], ["100.64.0.2", 50_002]);
    }
  });

  it("give a node no secrets of others", () => {
    for (const secret of [peerOf("a", "b")?.presharedKey, networkOf("a")?.tunnel?.privateKey]) {
      assert.ok(secret && !JSON.stringify(sentTo("c")).includes(secret));
    }
  });

  it("leave out a node whose version would send in the clear", () => {
    assert.equal(networkOf("old"), undefined);
    assert.equal(peerOf("a", "old"), undefined);
  });
});
