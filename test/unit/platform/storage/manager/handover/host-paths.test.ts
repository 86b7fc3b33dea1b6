import assert from "node:assert/strict";
import type { PathKind } from "../../../../../../src/gen/skep/PathKind.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { checkServiceEdit } from "../../../../../../src/platform/storage/manager/handover/check-edit.ts";
import { aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
  withVolumes,
} from "../../../../../support/volumes/volume-cluster.ts";

function binding({
  source = "/srv/a",
  replicas = 1,
  image = "db:1",
  placement = {},
  hasVolume = false,
  readOnly = false,
} = {}): ServiceSpecInput {
  const bind = {
    type: "BIND",
    source,
    target: "/a",
    readOnly,
    bind: { createMountpoint: true },
  } as const;
  const volume = { type: "VOLUME", source: "data", target: "/data" } as const;
  const container = { image, mounts: hasVolume ? [bind, volume] : [bind] };
  return { replicated: { replicas }, task: { container, placement } };
}

describe("the bind mounts of a release", () => {
  let cluster: VolumeCluster;
  const have = async (ids: string, found: PathKind = "PATH_LOCAL", isEmpty = false) => {
    for (const { id } of [...cluster.view.all("node")]) {
      const kind = ids.includes(id) ? found : "PATH_MISSING";
      const answers = ["/srv/a", "/srv/a/b"].map((path) => ({ path, kind, isEmpty }));
      await cluster.changeInventory(id, () => ({ hostPaths: { answers, round: "" } }));
    }
    await cluster.settle();
  };
  const change = async (...args: Parameters<VolumeCluster["changeNode"]>) => {
    await cluster.changeNode(...args);
    await cluster.settle();
  };
  const drained = withSpec({ availability: "DRAIN" });
  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    await have("");
  });
  afterEach(() => cluster.stop());

  it("make a missing folder on one node, for all replicas and for services with a folder below it", async () => {
    await cluster.release("db", binding({ replicas: 2 }));
    await cluster.release("other", binding({ source: "/srv/a/b" }));
    assert.deepEqual([...cluster.running("db"), ...cluster.running("other")], ["n1", "n1", "n1"]);
  });

  it("make it on each node for replicas that must be apart", async () => {
    await cluster.release("db", binding({ replicas: 2, placement: { maxReplicasPerNode: 1 } }));
    assert.deepEqual(cluster.running("db"), ["n1", "n2"]);
  });

  it("keep the task with a made folder, even if another node gets that path", async () => {
    await cluster.release("db", binding());
    await have("n1 n2");
    await change("n1", drained);
    await cluster.release("db", binding({ image: "db:2" }));
    assert.deepEqual(cluster.running("db"), ["n1"]);
    assert.match(
      await cluster.errors("db"),
      /\/srv\/a has its data on node n1, so service db stays/,
    );
    await change("n1", withState("DOWN"));
    assert.deepEqual(cluster.running("db"), []);
    await cluster.release("db", binding({ placement: { constraints: ["node.id==n2"] } }));
    assert.deepEqual(cluster.running("db"), ["n2"]);
  });

  for (const before of ["", "n1"]) {
    it(`make no empty folder in place of one that ${before ? "was there" : "was made"}`, async () => {
      await have(before);
      await cluster.release("db", binding());
      await have("n1");
      await cluster.release("db", binding({ placement: { constraints: ["node.id!=n1"] } }));
      assert.match(await cluster.errors("db"), /the host path \/srv\/a .*: copy/);
      await have("n1 n3");
      assert.deepEqual(cluster.running("db"), ["n3"]);
    });
  }

  it("wait for a node's answer before they make a folder", async () => {
    await cluster.changeInventory("n3", () => ({ hostPaths: { answers: [], round: "" } }));
    await cluster.release("db", binding());
    assert.match(await cluster.errors("db"), /is being looked for on n3/);
    await have("n3");
    assert.deepEqual(cluster.running("db"), ["n3"]);
  });

  it("spread replicas over the nodes that have a share, but leave other services to Docker's rules", async () => {
    await have("n2 n3", "PATH_SHARED");
    await cluster.release("web", binding({ replicas: 4 }));
    assert.deepEqual(
      cluster.running("web").sort((a, b) => a.localeCompare(b)),
      ["n2", "n2", "n3", "n3"],
    );
    await cluster.deploy("plain", binding());
    assert.deepEqual(cluster.running("plain"), ["n1"]);
  });

  it("keep the writers of a path that all nodes have together, also in a drain", async () => {
    await have("n1 n2 n3");
    await cluster.release("db", binding({ placement: { constraints: ["node.id==n3"] } }));
    await cluster.release("other", binding());
    await cluster.release("db", binding({ image: "db:2" }));
    assert.deepEqual([...cluster.running("db"), ...cluster.running("other")], ["n3", "n3"]);
    await change("n3", drained);
    assert.deepEqual([...cluster.running("db"), ...cluster.running("other")], ["n3", "n3"]);
  });

  it("keep a writer with the only folder that had files, until it only reads", async () => {
    await have("n2");
    await cluster.release("db", binding());
    await change("n2", drained);
    await have("n2 n3");
    assert.deepEqual(cluster.running("db"), ["n2"]);
    await cluster.release("db", binding({ readOnly: true }));
    assert.deepEqual(cluster.running("db"), ["n3"]);
  });

  it("wait for the node of a folder that was empty on all nodes, also after a removal", async () => {
    await have("n1 n2 n3", "PATH_LOCAL", true);
    await cluster.release("db", binding());
    await cluster.control.removeService({ ref: "db" });
    await change("n1", withState("DOWN"));
    await cluster.release("db", binding());
    assert.match(await cluster.errors("db"), /has its data on node n1/);
  });

  it("say how to return to a folder whose node a constraint excludes", async () => {
    await cluster.release("db", binding());
    const spec = aServiceSpec({
      ...binding({ placement: { constraints: ["node.id==n2"] } }),
      annotations: { name: "db" },
    });
    assert.match(
      checkServiceEdit(cluster.view, spec).join(),
      /left behind .* node.hostname==n1 returns/,
    );
  });

  it("bring a volume to the path, and keep it from moving away", async () => {
    await have("n3");
    await cluster.release("db", withVolumes());
    await cluster.release("db", binding({ hasVolume: true }));
    assert.deepEqual(cluster.running("db"), ["n3:1"]);
    await assert.rejects(
      cluster.control.moveVolume({ ref: "data", node: "n2" }),
      /has its data on node n3/,
    );
  });
});
