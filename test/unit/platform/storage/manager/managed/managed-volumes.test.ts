import assert from "node:assert/strict";
import { managedVolumeName } from "../../../../../../src/api/syntax/managed-volume.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import { updateConfigOf } from "../../../../../../src/model/defaults.ts";
import { defaultHostnameOf } from "../../../../../../src/model/managed/hostnames.ts";
import { isInService } from "../../../../../../src/model/managed/managed-volumes.ts";
import {
  fallbackVolumeNameOf,
  managedSlotOf,
} from "../../../../../../src/model/mounts/managed-paths.ts";
import { spareVolumeProblems } from "../../../../../../src/platform/problems/manager/detection/spare-volumes.ts";
import {
  checkServiceEdit,
  checkStackEdit,
} from "../../../../../../src/platform/storage/manager/handover/check-edit.ts";
import { aNode, aServiceSpec } from "../../../../../support/fakes/builders.ts";
import {
  VolumeCluster,
  withSpec,
  withState,
} from "../../../../../support/volumes/volume-cluster.ts";

const ofStack = { "com.docker.stack.namespace": "shop" };
const name = managedVolumeName("shop", "db", "/db/data");
const mountAt = (target: string, labels = {}): MountInput => ({
  type: "VOLUME",
  source: "shop_rows",
  target,
  volume: { labels: { ...ofStack, ...labels } },
});

interface Given {
  readonly image?: string;
  readonly mounts?: MountInput[];
  readonly labels?: Record<string, string>;
  readonly containerLabels?: Record<string, string>;
  readonly forceUpdate?: number;
  readonly more?: ServiceSpecInput;
}

describe("what a service with Compose's meaning keeps", () => {
  let cluster: VolumeCluster;
  beforeEach(async () => {
    cluster = new VolumeCluster().start();
    const images = ["/db/data", "/db"].map((path, at) => ({
      id: `sha256:${at}`,
      tags: [{ name: `db:${at + 1}` }],
      volumes: [path],
    }));
    const held = must(aNode({ description: { images: { images } } }).description?.images, "images");
    for (const id of ["n1", "n2", "n3"])
      await cluster.changeNode(id, (node) => ({
        ...node,
        description: { ...must(node.description, id), images: held },
      }));
  });
  afterEach(() => cluster.stop());

  async function deploy(given: Given = {}): Promise<string> {
    const {
      image = "db:1",
      mounts = [],
      forceUpdate = 0,
      more = { replicated: { replicas: 1 } },
    } = given;
    const labels = given.containerLabels ?? { "com.docker.compose.service": "db" };
    const annotations = { name: "shop_db", labels: { ...ofStack, ...given.labels } };
    const task = { container: { image, mounts, labels }, forceUpdate };
    const spec = aServiceSpec({ annotations, task, ...more });
    const warnings = checkServiceEdit(cluster.view, spec);
    return [...warnings, ...(await cluster.release("shop_db", spec))].join("\n");
  }
  async function write(nodeId: string, volume = name): Promise<void> {
    await cluster.addCopy(nodeId, volume, {
      sizeBytes: 77,
      labels: { ...ofStack, "skep.kept": "/db/data" },
    });
    await cluster.settle();
  }
  async function remove(): Promise<void> {
    await cluster.control.removeService({ ref: "shop_db" });
    await cluster.settle();
  }
  async function lose(nodeId: string): Promise<void> {
    await cluster.changeNode(nodeId, withState("DOWN"));
    await cluster.settle();
  }
  const running = () => cluster.running("shop_db");
  const tasks = () => cluster.tasksOf("shop_db").filter(isInService);
  const hostnames = () =>
    tasks()
      .map(defaultHostnameOf)
      .sort((a, b) => a.localeCompare(b));

  it("leaves a dead node while it has no data, with its hostname", async () => {
    await deploy();
    const before = hostnames();
    await deploy({ forceUpdate: 1 });
    assert.deepEqual(running(), ["n1"]);
    await lose("n1");
    assert.deepEqual([running(), hostnames()], [["n2"], before]);
  });

  it("waits for a dead node as a database without data, until it mounts a tmpfs", async () => {
    const labels = { "skep.database": "true" };
    await deploy({ labels });
    await lose("n1");
    assert.match(await cluster.errors("shop_db"), /is on node n1, which is down/);
    await deploy({ labels, mounts: [{ type: "TMPFS", target: "/db/data" }] });
    assert.deepEqual(running(), ["n2"]);
  });

  it("gets a volume without a restart, moves with it, and waits for it", async () => {
    await deploy();
    const id = tasks()[0]?.id;
    await write("n1");
    assert.deepEqual([running(), tasks()[0]?.id], [["n1:77"], id]);
    await cluster.changeNode("n1", withSpec({ availability: "DRAIN" }));
    await cluster.settle();
    assert.deepEqual(running(), ["n2:77"]);
    await lose("n2");
    assert.match(await cluster.errors("shop_db"), /shop_db-data-\w+ is on node n2, which is down/);
  });

  it("returns to data that its last task wrote when it stopped", async () => {
    await deploy();
    await write("n3");
    assert.deepEqual(running(), ["n3:77"]);
  });

  for (const image of ["db:1", "on-no-node:1"]) {
    it(`finds adopted data, and data and hostname after its removal, with ${image}`, async () => {
      await cluster.addCopy("n3", name, { sizeBytes: 77 });
      await deploy({ image });
      const before = hostnames();
      assert.deepEqual([running(), cluster.tasksOf("shop_db").length], [["n3:77"], 1]);
      await remove();
      await deploy();
      assert.deepEqual([running(), hostnames()], [["n3:77"], before]);
    });
  }

  it("ties only the replicas that have data", async () => {
    await deploy({ more: { replicated: { replicas: 2 } } });
    const [first = "", second = ""] = running();
    await write(second, `${name}-2`);
    await lose(first);
    assert.deepEqual(running(), ["n3", `${second}:77`]);
  });

  it("keeps a global service's data and hostname on the node that has some", async () => {
    await deploy({ more: { global: {} } });
    await write("n2");
    const before = defaultHostnameOf(
      must(
        tasks().find(({ nodeId }) => nodeId === "n2"),
        "a task",
      ),
    );
    assert.equal(cluster.tasksOf("shop_db").length, 3);
    await deploy({ more: { global: {}, update: { parallelism: 0 } }, forceUpdate: 1 });
    assert.equal(tasks().find(({ nodeId }) => nodeId === "n2")?.hostname, before);
    assert.deepEqual([...cluster.view.all("volume")], []);
  });

  it("warns of an image with another VOLUME, and finds the data with the former one", async () => {
    await deploy();
    await write("n1");
    assert.match(
      await deploy({ image: "db:2" }),
      /at \/db\/data: the data is left behind in shop_db-data-/,
    );
    await lose("n1");
    assert.deepEqual(running(), ["n2"]);
    await cluster.changeNode("n1", withState("READY_NODE"));
    await deploy();
    assert.deepEqual(running(), ["n1:77"]);
  });

  it("follows its data into a new mount, also without that mount and after its removal", async () => {
    await write("n3");
    await deploy();
    assert.match(await deploy({ mounts: [mountAt("/db/data")] }), /is copied into its new mount/);
    await cluster.changeInventory("n3", ({ copies }) => ({
      copies: copies.slice(1),
      removedCopyIds: ["copy1"],
    }));
    await deploy();
    assert.deepEqual(running(), ["n3:2"]);
    await remove();
    await deploy();
    assert.deepEqual(running(), ["n3:2"]);
  });

  it("is updated stop-first behind a route once it has data", async () => {
    await deploy();
    const order = () => {
      const service = must(cluster.view.byName("service", "shop_db"), "the service");
      const annotations = { name: "shop_db", labels: { "skep.routes": "shop.test:80" } };
      return updateConfigOf({ ...service, spec: service.spec && { ...service.spec, annotations } })
        .order;
    };
    assert.equal(order(), "START_FIRST");
    await write("n1");
    assert.equal(order(), "STOP_FIRST");
  });

  const daily = { "skep.backup": "@daily" };
  const backups: { name: string; given: Given; want: string | undefined }[] = [
    {
      name: "its label",
      given: { labels: { "skep.kept.backup": "skep.backup=%40daily" } },
      want: "@daily",
    },
    { name: "the mount above", given: { mounts: [mountAt("/db", daily)] }, want: "@daily" },
    { name: "the stack's volumes", given: { mounts: [mountAt("/other", daily)] }, want: "@daily" },
    { name: "nothing else", given: { mounts: [mountAt("/db")] }, want: undefined },
  ];
  for (const row of backups) {
    it(`takes the schedule of backups from ${row.name}`, async () => {
      await deploy(row.given);
      await write("n1");
      assert.equal(must(cluster.view.get("volume", name), name).labels["skep.backup"], row.want);
    });
  }

  it("is a problem under a spare name, until that is mounted", async () => {
    await deploy();
    const source = fallbackVolumeNameOf(name, "ab".repeat(32));
    await write("n1");
    await write("n1", source);
    const problems = () =>
      spareVolumeProblems(cluster.view).map((problem) => [problem.name, problem.stack]);
    assert.deepEqual(problems(), [[source, "shop"]]);
    await deploy({ mounts: [{ ...mountAt("/db/data"), source }] });
    assert.deepEqual(problems(), []);
  });

  it("is nothing with Swarm's meaning", async () => {
    await write("n3");
    await deploy({ containerLabels: {} });
    assert.deepEqual(running(), ["n1"]);
    await deploy({ containerLabels: {}, forceUpdate: 1 });
    assert.equal(must(tasks()[0], "a task").hostname, undefined);
  });

  it("names the label that a service of `stack deploy` lacks for it", async () => {
    await deploy({ containerLabels: {} });
    const spec = must(cluster.view.byName("service", "shop_db")?.spec, "the spec");
    const { warnings } = checkStackEdit(cluster.view, "shop", [spec], []);
    assert.match(warnings.join(), /data in \/db\/data; .*`com.docker.compose.service: db`/);
  });

  it("is never named after another service", async () => {
    await deploy({ containerLabels: { "com.docker.compose.service": "eu_db" } });
    assert.equal(managedSlotOf(must(tasks()[0], "a task"))?.key, "db");
  });
});
