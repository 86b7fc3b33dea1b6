import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { Volume } from "../../../../../../src/gen/skep/Volume.ts";
import { splitReasonOf } from "../../../../../../src/model/volumes/sharing.ts";
import { assertAutomaticChange } from "../../../../../../src/platform/storage/manager/volumes/invariants.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

describe("replicas with one volume", () => {
  let cluster: VolumeCluster;
  const scale = async (replicas: number, more: ServiceSpecInput = {}) =>
    (await cluster.deploy("web", withVolumes({ replicas, more }))).join();
  // This skips the checks of a request, so it also sets up the splits that a rollback or an earlier version leaves.
  const release = async (replicas: number, more: ServiceSpecInput = {}) =>
    (await cluster.release("web", withVolumes({ replicas, more }))).join();
  const drain = async (id: string) => {
    await cluster.changeNode(id, withSpec({ availability: "DRAIN" }));
    await cluster.settle(20_000);
  };
  const reserving = (nanoCpus: number) => ({ task: { resources: { reservations: { nanoCpus } } } });
  const onePerNode = { task: { placement: { maxReplicasPerNode: 1 } } };
  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  for (const replicas of [2, 60]) {
    it(`run at its home and move with it, ${replicas} of them`, async () => {
      await scale(1);
      assert.match(await scale(replicas), /share volume data, so they all run on node n1/);
      assert.deepEqual(cluster.running("web"), Array(replicas).fill("n1:1"));
      await drain("n1");
      assert.deepEqual(cluster.running("web"), Array(replicas).fill("n2:1"));
      assert.equal(await scale(1), "");
      assert.deepEqual(cluster.running("web"), ["n2:1"]);
    });
  }

  it("wait for a home that is down, also under a new name", async () => {
    await scale(1);
    await cluster.control.removeService({ ref: "web" });
    await cluster.changeNode("n1", withState("DOWN"));
    await cluster.deploy("site", withVolumes({ replicas: 2 }));
    assert.deepEqual(cluster.running("site"), []);
    await cluster.changeNode("n1", withState("READY_NODE"));
    await cluster.settle();
    assert.deepEqual(cluster.running("site"), ["n1:1", "n1:1"]);
  });

  it("wait for room at the home, and move only to a node with room for all that run", async () => {
    await scale(1, reserving(2e9));
    await scale(3, reserving(2e9));
    assert.match(await cluster.errors("web"), /volume data is on node n1: .*insufficient CPUs/);
    const task = { ...reserving(1e9).task, container: { image: "other" } };
    await cluster.deploy("other", { replicated: { replicas: 1 }, task });
    await assert.rejects(
      cluster.control.moveVolume({ ref: "data", node: "n2" }),
      /insufficient CPUs/,
    );
    await drain("n1");
    assert.deepEqual(cluster.running("web"), ["n3:1", "n3:1"]);
  });

  it("stay at the home when the autoscaler adds them", async () => {
    await scale(1, { annotations: { labels: { "skep.autoscale": "min=1,max=3,connections=10" } } });
    const service = must(cluster.view.byName("service", "web"), "the service");
    const spec = { ...must(service.spec, "the spec"), replicated: { replicas: 3 } };
    await cluster.memory.store.update((tx) => tx.update("service", { ...service, spec }));
    await cluster.settle();
    assert.deepEqual(cluster.running("web"), ["n1:1", "n1:1", "n1:1"]);
  });

  const apart: Record<string, ServiceSpecInput> = {
    "the limit of replicas per node": onePerNode,
    "a port in host mode": {
      endpoint: { ports: [{ targetPort: 80, publishedPort: 80, publishMode: "HOST" }] },
    },
  };
  for (const [reason, more] of Object.entries(apart)) {
    it(`return to the home after ${reason} has split them, and a drain has left it behind`, async () => {
      await scale(1, more);
      assert.match(
        await release(2, more),
        new RegExp(`${reason} keeps apart.*other nodes than n1`),
      );
      await drain("n1");
      assert.deepEqual(cluster.running("web"), ["n3:3", "n2:2"]);
      const { volumes } = await cluster.control.listVolumes({ ref: "data" });
      assert.match(volumes[0]?.note ?? "", /is on node n1 and does not follow service web/);
      assert.match(await scale(1, more), /returns to the valid copy of volume data, on node n1/);
      await cluster.settle();
      assert.match(cluster.running("web").join(), /^n[23]:1$/);
    });
  }

  it("stay split until the service has had one replica", async () => {
    await scale(1);
    await release(2, onePerNode);
    assert.match(await scale(2), /is split already/);
    assert.deepEqual(cluster.running("web"), ["n1:1", "n2:2"]);
    await scale(1);
    await scale(2);
    assert.deepEqual(cluster.running("web"), ["n1:1", "n1:1"]);
  });

  it("are not split by a former home that has not heard of the move", async () => {
    await scale(1);
    await scale(2);
    const { description } = must(cluster.view.get("node", "n1"), "n1");
    await drain("n1");
    const service = must(cluster.view.byName("service", "web"), "the service");
    await cluster.deploy("web", withVolumes({ replicas: 2, volumes: [] }));
    await cluster.changeNode("n1", (node) => ({ ...node, description }));
    assert.equal(splitReasonOf(cluster.view, service, "data"), undefined);
  });

  for (const [command, write] of Object.entries({ request: scale, release })) {
    it(`share a new volume in a ${command}, which says so once`, async () => {
      assert.match(await write(3), /share volume data, so they all run on one node/);
      assert.deepEqual(cluster.running("web"), ["n1:1", "n1:1", "n1:1"]);
      assert.equal(await write(4), "");
    });
  }

  it("wait if their reservations fit on no single node", async () => {
    await scale(2, reserving(3e9));
    assert.deepEqual(cluster.running("web"), ["n1:1"]);
    assert.match(await cluster.errors("web"), /volume data is on node n1: .*insufficient CPUs/);
  });

  it("keep their own copies when a release takes their service over, also through a stop", async () => {
    for (const node of ["n1", "n2"]) await cluster.addCopy(node, "data");
    await scale(2);
    assert.equal(await release(3), "");
    assert.equal(cluster.tasksOf("web").length, 3);
    await release(0);
    await release(3);
    assert.deepEqual(cluster.running("web"), ["n1:1", "n2:2", "n3:3"]);
  });

  const home = { nodeId: "n2", copyId: "copy2", hostname: "n2", isNew: true };
  const violations: [Partial<Volume>, RegExp][] = [
    [{ home: null }, /never forgotten/],
    [{ home }, /only the end of a transfer/],
    [{ discardedCopyIds: ["copy1"] }, /neither set aside nor deleted/],
    [{ discardedCopyIds: ["copy2"] }, /deleted unasked/],
  ];
  it("are guarded by assertions", async () => {
    await scale(1);
    const volume = must(cluster.view.get("volume", "data"), "the volume");
    for (const [change, want] of violations) {
      assert.throws(() => assertAutomaticChange(cluster.view, { ...volume, ...change }), want);
    }
  });
});
