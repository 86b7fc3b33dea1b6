import assert from "node:assert/strict";
import { assignmentFor } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import { VolumeCluster } from "../../../../../support/volumes/volume-cluster.ts";

const mounting = (readOnly: boolean, constraints: string[]) => ({
  replicated: { replicas: 1 },
  task: {
    container: {
      image: "app",
      mounts: [{ type: "VOLUME", source: "data", target: "/data", readOnly } as const],
    },
    placement: { constraints },
  },
});

const cases = [true, false].flatMap((isFirst) =>
  [true, false].flatMap((readOnly) =>
    [true, false].flatMap((isEmpty) =>
      [["node.id==n1"], []].map((constraints) => ({ isFirst, readOnly, isEmpty, constraints })),
    ),
  ),
);

describe("a service that was pinned to another node than the data", () => {
  let cluster: VolumeCluster;
  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  for (const given of cases) {
    const { isFirst, readOnly, isEmpty, constraints } = given;
    const mayYetWrite = isFirst && !readOnly && constraints.length === 0;
    const joins = isEmpty && !mayYetWrite;
    it(`${joins ? "gets the data" : "keeps its volume"}: ${JSON.stringify(given)}`, async () => {
      const specs = Object.entries({
        db: mounting(false, ["node.id==n1"]),
        sidecar: mounting(readOnly, ["node.id==n2"]),
      });
      // Only data that exists already leads to a duplicate.
      for (const node of ["n1", "n2"]) await cluster.addCopy(node, "data");
      for (const [name, spec] of isFirst ? specs.reverse() : specs)
        await cluster.deploy(name, spec);
      await cluster.changeInventory("n2", ({ copies }) => ({
        copies: copies.map((copy) => ({ ...copy, isEmpty })),
      }));
      await cluster.settle();
      const [data] = cluster.running("db");
      assert.match(cluster.running("sidecar").join(), /^n2/);

      await cluster.deploy("sidecar", mounting(readOnly, constraints));
      await cluster.settle();
      assert.equal(cluster.running("sidecar").join() === data, joins);
      assert.equal(cluster.view.count("volume"), joins ? 1 : 2);
      assert.deepEqual([cluster.running("db"), cluster.tasksOf("db").length], [[data], 1]);
    });
  }

  it("is known to the other nodes", async () => {
    await cluster.deploy("db", mounting(false, ["node.id==n1"]));
    const [home, other] = ["n1", "n2"].map((id) => assignmentFor(cluster.view, "data", id));
    assert.deepEqual([home?.homeElsewhere, other?.homeElsewhere], [undefined, "n1"]);
  });
});
