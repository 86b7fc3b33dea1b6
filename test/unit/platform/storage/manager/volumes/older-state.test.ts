import assert from "node:assert/strict";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import {
  VolumeCluster,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("the data of a node that is ahead", () => {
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

  it("gets no empty volume before the node has reported its own", async () => {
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

  it("counts as served by an image that was deployed before the state was accepted", async () => {
    const withImage = (image: string) => withVolumes({ constraints: ["node.hostname==n3"], image });
    await cluster.deploy("db", withImage("postgres:16"));
    await cluster.changeNode("n3", withHistory("HISTORY_AHEAD"));
    await cluster.deploy("db", withImage("postgres:17"));
    const served = () =>
      cluster.view.byName("service", "db")?.servedImages?.images.map(({ image }) => image);
    assert.deepEqual(served(), ["postgres:16"]);
    await cluster.control.acceptState({});
    assert.deepEqual(served(), ["postgres:16", "postgres:17"]);
  });
});
