import assert from "node:assert/strict";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import {
  VolumeCluster,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("a volume that an older state does not know", () => {
  let cluster: VolumeCluster;
  const withHistory = (state: "HISTORY_AHEAD" | "HISTORY_ACCEPTED") => (node: Node) => ({
    ...node,
    status: { state: "UNKNOWN", addr: "", message: "" } as const,
    history: { checkpoint: 1, state },
  });

  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  it("is not created empty before the nodes that were ahead have reported theirs", async () => {
    await cluster.changeNode("n3", withHistory("HISTORY_AHEAD"));
    await cluster.deploy("db", withVolumes());
    assert.match(await cluster.errors("db"), /may be on n3.*"skep swarm accept-state"/);
    await cluster.changeNode("n3", withHistory("HISTORY_ACCEPTED"));
    await cluster.settle();
    assert.deepEqual(cluster.running("db"), []);
    await cluster.changeNode("n3", withState("READY_NODE"));
    await cluster.settle();
    assert.equal(cluster.running("db").length, 1);
  });
});
