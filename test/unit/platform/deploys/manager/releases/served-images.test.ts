import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequestInput } from "../../../../../../src/gen/skep/UpdateServiceRequest.ts";
import { ReleaseCluster, step } from "./release-cluster.ts";

const folder: MountInput = { type: "BIND", source: "/srv/data", target: "/data" };
const stored = (name: string, image: string, more: ServiceSpecInput = {}, container = {}) =>
  step(name, image, { ...more, task: { container: { mounts: [folder], ...container } } });
const wiki = (image: string, more?: ServiceSpecInput, container = {}) =>
  stored("wiki", image, more, container);
const web = (image: string, needed = "") =>
  step("web", image, {}, needed ? { [needed]: "service_started" } : {});
const pinned = (tag: string, digit: number) => `${tag}@sha256:${String(digit).repeat(64)}`;

let cluster: ReleaseCluster;
const deploy = (...services: ReleaseStepInput[]) => cluster.deploy({ services });
const serviceOf = (name: string) => must(cluster.view.byName("service", `shop_${name}`), name);
const imageOf = (name: string) => serviceOf(name).spec?.task?.container?.image;
const starts = (name: string) => cluster.started.filter((image) => image.startsWith(name));

async function update({ spec = null }: ReleaseStepInput, more: UpdateServiceRequestInput = {}) {
  const { id, specVersion } = must(
    cluster.view.byName("service", spec?.annotations?.name ?? ""),
    "it",
  );
  const response = await cluster.control.updateService({
    serviceId: id,
    version: specVersion,
    spec,
    ...more,
  });
  await cluster.run(30);
  return response;
}

describe("an application with data", () => {
  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await deploy(wiki("wiki:1"), web("web:1"));
  });

  it("is not upgraded by a deploy that fails elsewhere", async () => {
    await deploy(wiki("wiki:2"), web("web:bad"));
    assert.deepEqual(starts("wiki"), ["wiki:1"]);
  });

  it("is upgraded after the other services", async () => {
    await deploy(wiki("wiki:2"), web("web:2"));
    assert.deepEqual(cluster.started.slice(2), ["web:2", "wiki:2"]);
  });

  it("keeps its new image if a service that needs it fails", async () => {
    await deploy(wiki("wiki:2"), web("web:bad", "wiki"));
    assert.deepEqual(cluster.services, ["web web:1 [web:1]", "wiki wiki:2 [wiki:2]"]);
    assert.deepEqual(starts("wiki"), ["wiki:1", "wiki:2"]);
  });

  it("is not deferred for a dependency without a condition", async () => {
    await cluster.deploy({
      services: [wiki("wiki:2"), web("web:bad")],
      neededServices: ["shop_wiki"],
    });
    assert.deepEqual(starts("wiki"), ["wiki:1", "wiki:2"]);
  });

  it("gets its other settings back in an undo", async () => {
    await deploy(wiki("wiki:2", {}, { env: ["A=1"] }), web("web:bad"));
    assert.deepEqual(
      [imageOf("wiki"), serviceOf("wiki").spec?.task?.container?.env],
      ["wiki:2", []],
    );
  });

  it("returns from an image that crashes", async () => {
    await deploy(wiki("wiki:bad"), web("web:1"));
    assert.equal(imageOf("wiki"), "wiki:1");
  });

  it("keeps its image under its old name if a rename is undone", async () => {
    await deploy(
      stored("pages", "wiki:2"),
      step("web", "web:bad", {}, { pages: "service_started" }),
    );
    await cluster.run(20);
    assert.deepEqual(cluster.services, ["web web:1 [web:1]", "wiki wiki:2 [wiki:2]"]);
    assert.deepEqual(starts("wiki"), ["wiki:1", "wiki:2", "wiki:2"]);
  });

  it("keeps its image in a rollback of the stack", async () => {
    await deploy(wiki("wiki:2"), web("web:2"));
    const { warnings } = await cluster.request({ isRollback: true });
    await cluster.finish();
    assert.match(warnings.join(), /keeps the image wiki:2.*skep.database=false.*--allow-downgrade/);
    assert.deepEqual(cluster.services, ["web web:1 [web:1]", "wiki wiki:2 [wiki:2]"]);
  });

  const exempt = {
    "the project builds it": (image: string) => ({ ...wiki(image), buildKey: image }),
    "it is labelled as no database": (image: string) =>
      wiki(image, {}, { labels: { "skep.database": "false" } }),
    "it only reads": (image: string) =>
      wiki(image, {}, { mounts: [{ ...folder, readOnly: true }] }),
  };
  for (const [reason, application] of Object.entries(exempt))
    it(`goes back if ${reason}`, async () => {
      await deploy(application("wiki:2"), web("web:1"));
      await deploy(application("wiki:3"), web("web:bad", "wiki"));
      assert.equal(imageOf("wiki"), "wiki:2");
      await deploy(application("wiki:3"), web("web:1"));
      await cluster.deploy({ isRollback: true });
      assert.equal(imageOf("wiki"), "wiki:2");
      await deploy(application("wiki:1"), web("web:1"));
      assert.equal(imageOf("wiki"), "wiki:1");
    });

  it("needs an answer for a deploy of an earlier image, but not for an update to it", async () => {
    await deploy(wiki("wiki:2"), web("web:1"));
    await assert.rejects(deploy(wiki("wiki:1"), web("web:1")), /--accept downgrade:wiki/);
    await assert.rejects(
      update(wiki("wiki:1"), { dockerDeploy: {} }),
      /skep.accept=downgrade:wiki/,
    );
    await update(wiki("wiki:1"));
    assert.equal(imageOf("wiki"), "wiki:1");
  });

  describe("whose update fails after its new image has served", () => {
    const policy = (failureAction: "PAUSE_UPDATE" | "ROLLBACK_UPDATE") => ({
      replicated: { replicas: 3 },
      update: { parallelism: 1, failureAction, delay: { seconds: 20, nanos: 0 } },
    });
    const running = (image: string) =>
      cluster.view
        .tasksOfService(serviceOf("wiki").id)
        .filter((task) => task.status?.state === "RUNNING" && task.spec?.container?.image === image)
        .sort((a, b) => a.slot - b.slot);
    const crash = async (image: string) => {
      const task = must(running(image).at(-1), `a task with ${image}`);
      const status = { ...must(task.status, "its status"), state: "FAILED" as const };
      await cluster.memory.store.update((tx) => tx.update("task", { ...task, status }));
    };
    async function failInSecondSlot(settings: ServiceSpecInput, container = {}) {
      const { id, specVersion: version } = serviceOf("wiki");
      const { spec = null } = wiki("wiki:2", settings, container);
      await cluster.control.updateService({ serviceId: id, version, spec });
      while (running("wiki:2").length < 2) await cluster.run(1);
      cluster.started.length = 0;
      await crash("wiki:2");
      await cluster.run(90);
    }

    it("pauses instead of rolling back", async () => {
      await update(wiki("wiki:1", policy("ROLLBACK_UPDATE")));
      await failInSecondSlot(policy("ROLLBACK_UPDATE"));
      assert.deepEqual(
        [serviceOf("wiki").updateStatus?.state, imageOf("wiki")],
        ["UPDATE_PAUSED", "wiki:2"],
      );
      assert.ok(!cluster.started.includes("wiki:1"));
    });

    it("rolls back only its other settings", async () => {
      await update(wiki("wiki:1", policy("ROLLBACK_UPDATE")));
      await failInSecondSlot(policy("ROLLBACK_UPDATE"), { env: ["A=1"] });
      assert.deepEqual(
        [imageOf("wiki"), serviceOf("wiki").spec?.task?.container?.env],
        ["wiki:2", []],
      );
      assert.ok(!cluster.started.includes("wiki:1"));
    });

    it("replaces a crashed old task, and adds replicas, with the new image", async () => {
      await update(wiki("wiki:1", policy("PAUSE_UPDATE")));
      await failInSecondSlot(policy("PAUSE_UPDATE"));
      await update(wiki("wiki:2", { ...policy("PAUSE_UPDATE"), replicated: { replicas: 4 } }));
      await crash("wiki:1");
      await cluster.run(30);
      assert.ok(!cluster.started.includes("wiki:1"));
      assert.equal(running("wiki:2").length, 4);
    });
  });
});

describe("a database", () => {
  const [first, second] = [pinned("redis:7", 1), pinned("redis:7", 2)];
  const db = (image: string) => stored("db", image);
  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await deploy(db(first), web("web:1"));
  });

  it("keeps its image in a deploy by Docker's client, until an update names it", async () => {
    const { warnings } = await update(db(second), { dockerDeploy: {} });
    assert.match(warnings.join(), /keeps the image.*skep service update --image redis:7 shop_db/);
    assert.deepEqual(starts("redis"), [first]);
    await update(db(second));
    assert.equal(imageOf("db"), second);
  });

  it("gets another tag in such a deploy", async () => {
    await update(db(pinned("redis:8", 2)), { dockerDeploy: {} });
    assert.equal(imageOf("db"), pinned("redis:8", 2));
  });

  it("keeps its image when it is created again, or renamed", async () => {
    await deploy(web("web:1"));
    await deploy(db(second), web("web:1"));
    await deploy(stored("cache", second), web("web:1"));
    await deploy(web("web:1"));
    await cluster.control.createService({ spec: db(second).spec ?? null });
    await cluster.run(10);
    assert.deepEqual(starts("redis"), [first, first, first, first]);
  });

  it("gets the newest image when it is created again by name, and then keeps that", async () => {
    await deploy(web("web:1"));
    await cluster.deploy({
      services: [db(second), web("web:bad", "db")],
      upgradedServices: ["shop_db"],
    });
    await deploy(db(first), web("web:1"));
    assert.equal(imageOf("db"), second);
  });

  it("gets the newest image on other files", async () => {
    await deploy(web("web:1"));
    await deploy(stored("db", second, {}, { mounts: [{ ...folder, source: "/srv/new" }] }));
    assert.equal(imageOf("db"), second);
  });

  it("needs an answer for an earlier image under every command, and none for the upgrade after it", async () => {
    const newer = pinned("redis:8", 3);
    await deploy(db(newer));
    await assert.rejects(deploy(db(second)), /downgrade:db/);
    await assert.rejects(update(db(first)), /downgrade:db/);
    await deploy(web("web:1"));
    await assert.rejects(deploy(db(first)), /downgrade:db/);
    await cluster.deploy({ services: [db(first)], answers: { names: ["downgrade:db"] } });
    assert.equal(imageOf("db"), first);
    await deploy(db(newer));
    assert.equal(imageOf("db"), newer);
  });
});
