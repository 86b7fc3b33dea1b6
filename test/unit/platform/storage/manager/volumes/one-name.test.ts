import assert from "node:assert/strict";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { VolumeCluster, withVolumes } from "../../../../../support/volumes/volume-cluster.ts";
import { aMount } from "./mounting-services.ts";

const onePerNode = (mount: string | MountInput = "data", replicas = 2): ServiceSpecInput => ({
  replicated: { replicas },
  task: {
    container: { image: "web", mounts: [typeof mount === "string" ? aMount(mount) : mount] },
    placement: { maxReplicasPerNode: 1 },
  },
});
const reader = onePerNode("data:/data:ro");
const hostPort = { ports: [{ targetPort: 80, publishedPort: 80, publishMode: "HOST" as const }] };
const wouldSplit = /so each node would have its own data/;

describe("one name for one set of data", () => {
  let cluster: VolumeCluster;
  const nodesOf = (name: string) => cluster.running(name).map((task) => task.split(":")[0]);
  const remove = async (ref: string) => {
    await cluster.control.removeService({ ref });
    await cluster.settle();
  };
  const rollBack = async (name: string) => {
    const { id = "", meta } = cluster.view.byName("service", name) ?? {};
    const request = {
      serviceId: id,
      version: meta?.version ?? null,
      rollback: true,
      spec: null,
      registryAuthFrom: "",
    };
    await cluster.control.updateService(request);
    await cluster.settle();
  };
  beforeEach(() => {
    cluster = new VolumeCluster().start();
  });
  afterEach(() => cluster.stop());

  describe("replicas that cannot share a node", () => {
    const autoscaled = { labels: { "skep.autoscale": "min=1,max=3,connections=10" } };
    const refused: Record<string, [ServiceSpecInput, RegExp]> = {
      "a limit per node": [onePerNode(), /remove that limit; or name it data-\{\{.Task.Slot/],
      "a host port": [withVolumes({ replicas: 2, more: { endpoint: hostPort } }), /ingress mode/],
      "an autoscaler": [{ ...onePerNode("data", 1), annotations: autoscaled }, wouldSplit],
      "a project's folder": [
        onePerNode(aMount("data", { labels: { "skep.folder": "./html" } })),
        /if nothing writes to .\/html, mount it with :ro/,
      ],
    };
    for (const [name, [spec, want]] of Object.entries(refused)) {
      it(`are refused with ${name}`, async () => {
        await assert.rejects(cluster.deploy("web", spec), want);
        assert.equal(cluster.view.count("service"), 0);
      });
    }

    const accepted: Record<string, ServiceSpecInput> = {
      "a slot in the name": onePerNode("data-{{.Task.Slot}}"),
      "a node in the name": onePerNode("data-{{.Node.ID}}"),
      "a task in the name": onePerNode("data-{{.Task.ID}}"),
      "a cache": onePerNode(aMount("data", { labels: { "skep.volume": "cache" } })),
      "a volume that nobody writes": reader,
      "the global mode": { global: {}, replicated: null, task: onePerNode().task ?? null },
    };
    for (const [name, spec] of Object.entries(accepted)) {
      it(`run with ${name}`, async () => {
        await cluster.deploy("web", spec);
        assert.ok(new Set(nodesOf("web")).size > 1);
      });
    }

    it("are not added to a single one", async () => {
      await cluster.deploy("web", onePerNode("data", 1));
      await assert.rejects(cluster.deploy("web", onePerNode()), wouldSplit);
    });

    it("do not read what another service writes, or has written", async () => {
      await cluster.deploy("db", withVolumes());
      await assert.rejects(cluster.deploy("web", reader), wouldSplit);
      await remove("db");
      await assert.rejects(cluster.deploy("web", reader), wouldSplit);
    });

    it("do not get their first writer later, unless they go down to one", async () => {
      await cluster.deploy("web", reader);
      await assert.rejects(cluster.deploy("db", withVolumes()), /service web: .*would have/);
      await assert.rejects(cluster.deploy("web", onePerNode()), wouldSplit);
      const together = withVolumes({ replicas: 2 });
      await assert.rejects(cluster.deploy("web", together), /first scale the service to 1/);
      await cluster.deploy("web", onePerNode("data:/data:ro", 1));
      await cluster.deploy("web", together);
      assert.deepEqual(cluster.running("web"), ["n1:1", "n1:1"]);
    });
  });

  describe("a volume that is split already", () => {
    // A step of a release is written without the checks of a request.
    beforeEach(() => cluster.release("web", onePerNode()));
    const split = ["n1:1", "n2:2"];

    it("stays so through updates and scaling", async () => {
      for (const replicas of [2, 3, 0, 2])
        await cluster.deploy("web", onePerNode("data", replicas));
      assert.deepEqual(cluster.running("web"), split);
    });

    it("is found again after its service was removed", async () => {
      await remove("web");
      await cluster.deploy("web", onePerNode());
      assert.deepEqual(cluster.running("web"), split);
    });

    it("is split again only by a rollback, once its service has had one replica", async () => {
      await cluster.deploy("web", onePerNode("data", 1));
      await assert.rejects(cluster.deploy("web", onePerNode()), wouldSplit);
      await rollBack("web");
      assert.deepEqual(cluster.running("web"), split);
    });

    it("is no excuse for a second one", async () => {
      const more = { task: { placement: { maxReplicasPerNode: 1 } } };
      const spec = withVolumes({ replicas: 2, volumes: ["data", "logs"], more });
      await assert.rejects(cluster.deploy("web", spec), /volume logs is mounted/);
    });
  });

  describe("a second service that may not run on the volume's node", () => {
    const away = { constraints: ["node.id==n2"] };

    it("is refused until the volume has moved", async () => {
      await cluster.deploy("db", withVolumes());
      const advice = /cannot share volume data with db.*"skep volume move data NODE"/;
      await assert.rejects(cluster.deploy("web", withVolumes(away)), advice);
      await cluster.control.moveVolume({ ref: "data", node: "n2" });
      await cluster.settle(20_000);
      await cluster.deploy("web", withVolumes(away));
      assert.deepEqual([cluster.running("db"), cluster.running("web")], [["n2:1"], ["n2:1"]]);
    });

    it("is refused before the first one is recorded as a user", async () => {
      await cluster.stop();
      await cluster.deploy("db", withVolumes({ constraints: ["node.id==n1"] }));
      await assert.rejects(cluster.deploy("web", withVolumes(away)), /with db.*no common node/);
    });

    it("has the volume of its stack moved", async () => {
      const more = { annotations: { labels: { [stackLabel]: "shop" } } };
      await cluster.deploy("shop_db", withVolumes({ more }));
      const warnings = await cluster.deploy("shop_web", withVolumes({ ...away, more }));
      assert.match(warnings.join(), /volume data moves from node n1/);
      await cluster.settle(20_000);
      assert.deepEqual(["shop_db", "shop_web"].flatMap(nodesOf), ["n2", "n2"]);
    });

    it("waits with the reason after a rollback, and can still be updated", async () => {
      await cluster.deploy("web", withVolumes({ ...away, replicas: 0 }));
      await cluster.deploy("web", withVolumes({ volumes: [] }));
      await cluster.deploy("db", withVolumes({ constraints: ["node.id==n1"] }));
      await rollBack("web");
      await cluster.deploy("web", withVolumes(away));
      assert.deepEqual(cluster.running("web"), []);
      assert.match(await cluster.errors("web"), /volume data is on node n1: .*constraints/);
      assert.equal(cluster.view.count("volume"), 1);
    });
  });
});
