import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import { neededImages } from "../../../../../../src/platform/images/manager/needed-images.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const job = { replicatedJob: { totalCompletions: 1 } };
const port = {
  endpoint: { ports: [{ targetPort: 80, publishedPort: 8080, publishMode: "HOST" as const }] },
};
const web = (image: string): CreateReleaseRequestInput => ({ services: [step("web", image)] });

describe("releases", () => {
  let cluster: ReleaseCluster;
  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.deploy(web("web:1"));
  });
  const old = ["web web:1 [web:1]"];
  const numbers = () => cluster.releases.map(({ number }) => number);
  const service = (name: string) => must(cluster.view.byName("service", `shop_${name}`), name);

  for (const [name, services, want] of [
    [
      "a new service that keeps crashing",
      [step("new", "bad:1")],
      /^service shop_new failed: task \w+: exit 1$/,
    ],
    ["a global one", [step("new", "bad:1", { global: {} })], /^service shop_new failed/],
    [
      "one that restarts at once",
      [step("new", "bad:1", { task: { restart: { delay: { seconds: 0 } } } })],
      /^service shop_new failed/,
    ],
    ["a job without a limit of attempts", [step("new", "bad:1", job)], /^job shop_new failed/],
    [
      "a task that never starts",
      [step("new", "hangs:1")],
      /no progress for 40 s: 0 of 1 tasks are ready/,
    ],
    [
      "an image for a platform that no node has",
      [
        step("new", "new:1", {
          task: { placement: { platforms: [{ os: "linux", architecture: "s390x" }] } },
        }),
      ],
      /^service shop_new: its image is only for linux.s390x, which no node has/,
    ],
    [
      "a task that no node takes",
      [step("new", "new:1", { task: { placement: { constraints: ["node.labels.a==b"] } } })],
      /no progress for 40 s: no suitable node/,
    ],
  ] as const) {
    it(`are undone after ${name}`, async () => {
      const { failure } = await cluster.deploy({
        services: [step("web", "web:2"), ...services],
        timeoutMs: 40_000,
      });
      assert.match(failure?.message ?? "", want);
      assert.deepEqual(cluster.services, old);
    });
  }

  for (const [name, request, want] of [
    ["no service", {}, /needs a service/],
    [
      "a wrong spec",
      { services: [step("web", "web:2"), step("z", "")] },
      /service shop_z would be refused/,
    ],
    [
      "another stack's label",
      { services: [{ spec: named("web", "blog") }] },
      /lacks the label of stack shop/,
    ],
    [
      "another mode",
      { services: [step("web", "web:1", { global: {} })] },
      /cannot change its mode/,
    ],
    [
      "a wrong order",
      { services: [step("a", "a:1", {}, { web: "service_healthy" }), step("web", "web:1")] },
      /must come before/,
    ],
    [
      "a missing secret",
      {
        services: [
          step("web", "web:1", { task: { container: { secrets: [{ secretName: "x" }] } } }),
        ],
      },
      /needs the secret x/,
    ],
    [
      "a rollback without an earlier release",
      { isRollback: true },
      /keeps no good release from before/,
    ],
    [
      "a release of the future",
      { isRollback: true, rollbackTo: 9 },
      /release 9 of stack shop does not exist/,
    ],
    ["an outdated judgement", { ...web("web:2"), basis: "other" }, /changed a moment ago/],
  ] as const) {
    it(`are refused, and write nothing, for ${name}`, async () => {
      const { index } = cluster.view;
      const secrets = [{ ...named("key"), data: Buffer.from("k") }];
      await assert.rejects(cluster.request({ secrets, ...(request as object) }), want);
      assert.equal(cluster.view.index, index);
    });
  }

  it("are made one at a time, and once for a repeated request", async () => {
    const request = (requestId: string) =>
      cluster.request({ ...web("web:2"), origin: { user: requestId, requestId } });
    const outcomes = await Promise.allSettled([request("ann"), request("bob"), request("ann")]);
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ["fulfilled", "rejected", "fulfilled"],
    );
    await assert.rejects(request("bob"), /release 2 of stack shop, by ann, is being deployed/);
    assert.deepEqual(numbers(), [2, 1]);
  });

  it("repeat their warnings for a client that has missed the answer", async () => {
    const db = (source: string) => ({
      services: [
        step("db", "db:1", {
          replicated: { replicas: 0 },
          task: {
            container: { image: "db:1", mounts: [{ type: "VOLUME", source, target: "/data" }] },
          },
        }),
      ],
    });
    await cluster.deploy(db("shop_old"));
    const request = { ...db("shop_new"), origin: { requestId: "a" } };
    const { warnings } = await cluster.request(request);
    assert.match(warnings.join(), /left behind in shop_old/);
    await cluster.finish();
    assert.deepEqual((await cluster.request(request)).warnings, warnings);
  });

  it("bring back the version of a secret that a service had which was left out", async () => {
    const secrets = [{ secretName: "shop_key", file: { name: "key", uid: "0", gid: "0" } }];
    const project = (data: string, ...names: string[]) => ({
      secrets: [{ ...named("key"), data: Buffer.from(data) }],
      services: names.map((name) =>
        step(name, "a:1", { task: { container: { image: "a:1", secrets } } }),
      ),
    });
    const keys = () =>
      ["shop_web", "shop_cron"].map((name) => {
        const [used] = cluster.view.byName("service", name)?.spec?.task?.container?.secrets ?? [];
        return String(cluster.view.get("secret", used?.secretId ?? "")?.spec?.data);
      });
    await cluster.deploy(project("1", "web", "cron"));
    await cluster.deploy({ ...project("2", "web"), untouchedServices: ["shop_cron"] });
    await cluster.deploy(project("3", "web", "cron"));
    await cluster.deploy({ isRollback: true, rollbackOptions: { values: "restore" } });
    assert.deepEqual(keys(), ["2", "1"]);
    await cluster.deploy(project("2", "web", "cron"));
    assert.deepEqual(keys(), ["2", "2"]);
  });

  it("are not made for a deploy without changes", async () => {
    const { index } = cluster.view;
    assert.equal((await cluster.request(web("web:1"))).isUnchanged, true);
    assert.equal(cluster.view.index, index);
  });

  it("do not time out while a long update gets further", async () => {
    const many = (image: string) => ({
      services: [step("web", image, { replicated: { replicas: 12 } })],
      timeoutMs: 5_000,
    });
    await cluster.deploy(many("web:1"));
    assert.equal((await cluster.deploy(many("web:2"))).state, "RELEASE_DEPLOYED");
  });

  it("wait for a paused update, however long", async () => {
    const three = (image: string) =>
      step("web", image, {
        replicated: { replicas: 3 },
        update: { parallelism: 1, delay: { seconds: 3 } },
      });
    await cluster.deploy({ services: [three("web:1")] });
    await cluster.request({ services: [three("web:2")], timeoutMs: 5_000 });
    await cluster.run(2);
    await cluster.control.setUpdatePaused({ ref: "shop_web", paused: true });
    await cluster.run(60);
    await cluster.control.setUpdatePaused({ ref: "shop_web", paused: false });
    assert.equal((await cluster.finish()).state, "RELEASE_DEPLOYED");
  });

  it("wait for a migration that reaches them through an unchanged service", async () => {
    const services = (version: number, migrate: string) => [
      step("migrate", migrate, job),
      step("api", "api:1", {}, { migrate: "service_completed_successfully" }),
      step("web", `web:${version}`, {}, { api: "service_healthy" }),
    ];
    await cluster.deploy({ services: services(1, "migrate:1") });
    await cluster.deploy({ services: services(2, "migrate-bad:2") });
    assert.ok(!cluster.started.includes("web:2"));
  });

  it("give the port of a removed service to its successor, and take it back", async () => {
    await cluster.deploy({
      services: [
        step("web", "web:1", {
          endpoint: { ports: [{ targetPort: 80, publishedPort: 8080 }] },
          replicated: { replicas: 0 },
        }),
      ],
    });
    const { steps } = await cluster.deploy({ services: [step("app", "bad:1", port)] });
    assert.deepEqual(
      steps.map(({ action }) => action),
      ["STEP_REMOVE", "STEP_CREATE"],
    );
    assert.deepEqual(cluster.services, ["web web:1 []"]);
  });

  it("keep a renamed service until the migration before its successor has succeeded", async () => {
    const endpoint = { ports: [{ targetPort: 80, publishedPort: 8080 }] };
    const site = { endpoint, replicated: { replicas: 0 } };
    await cluster.deploy({
      services: [step("web", "web:1", site), step("once", "migrate:1", job)],
    });
    const { id } = service("web");
    const renamed = (migrate: string) => ({
      services: [
        step("migrate", migrate, job),
        step("app", "app:1", site, { migrate: "service_completed_successfully" }),
      ],
    });
    assert.equal((await cluster.deploy(renamed("migrate-bad:2"))).state, "RELEASE_FAILED");
    assert.equal(service("web").id, id);
    const { state, steps } = await cluster.deploy(renamed("migrate:3"));
    assert.deepEqual(
      [state, ...steps.map(({ name }) => name)],
      ["RELEASE_DEPLOYED", "shop_migrate", "shop_web", "shop_app", "shop_once"],
    );
  });

  it("roll back although a job that must have started has failed since", async () => {
    const once = { ...job, task: { restart: { condition: "RESTART_NONE" as const } } };
    const services = (migrate: string, image: string) => ({
      services: [
        step("migrate", migrate, once),
        step("web", image, {}, { migrate: "service_healthy" }),
      ],
    });
    await cluster.deploy(services("migrate:2", "web:2"));
    await cluster.deploy(services("migrate:3", "web:3"));
    await cluster.deploy(services("migrate-bad:4", "web:4"));
    assert.equal((await cluster.deploy({ isRollback: true })).state, "RELEASE_DEPLOYED");
  });

  it("do not roll a volume back to a place without its data", async () => {
    const db = (driverOptions: Record<string, string>) => {
      const volume = { labels: named("data").annotations.labels, driverOptions };
      const mounts = [{ type: "VOLUME" as const, source: "shop_data", target: "/d", volume }];
      const more = { replicated: { replicas: 0 }, task: { container: { mounts } } };
      return { services: [step("db", "db:1", more)] };
    };
    await cluster.deploy(db({}));
    await cluster.deploy(db({ type: "nfs", device: ":/a" }));
    const volumes = { copies: [{ name: "shop_data", state: "COPY_EXTERNAL" as const }] };
    await cluster.memory.store.update((tx) =>
      tx.create("node", aNode({ id: "holder", description: { volumes } })),
    );
    await assert.rejects(cluster.request({ isRollback: true }), /its data is on :\/a/);
  });

  it("leave a service that no release has had, unless they prune all", async () => {
    await cluster.control.createService({ spec: step("extra", "extra:1").spec ?? null });
    assert.match(
      (await cluster.request(web("web:2"))).warnings.join(),
      /shop_extra is not part of this release/,
    );
    await cluster.finish();
    await cluster.deploy({ ...web("web:2"), prune: "all" });
    assert.deepEqual(cluster.services, ["web web:2 [web:2]"]);
  });

  it("fail when somebody changes a service meanwhile, and keep that change", async () => {
    await cluster.request(web("hangs:2"));
    await cluster.run(2);
    const { id: serviceId, meta } = service("web");
    await cluster.control.updateService({
      serviceId,
      version: meta?.version ?? null,
      spec: step("web", "web:9").spec ?? null,
    });
    assert.match((await cluster.finish()).failure?.message ?? "", /changed by somebody else/);
    assert.deepEqual(cluster.services, ["web web:9 [web:9]"]);
    assert.equal((await cluster.deploy({ isRollback: true })).rollbackTo, 1);
    assert.deepEqual(cluster.services, old);
  });

  it("go further back with each rollback, past failed ones", async () => {
    for (const image of ["web:2", "bad:3", "web:4"]) await cluster.deploy(web(image));
    await assert.rejects(
      cluster.request({ isRollback: true, rollbackTo: 3 }),
      /release 3 of stack shop has failed/,
    );
    assert.equal((await cluster.deploy({ isRollback: true })).rollbackTo, 2);
    assert.equal((await cluster.deploy({ isRollback: true })).rollbackTo, 1);
    assert.deepEqual(cluster.services, old);
  });

  it("roll back past a release that equals the present one", async () => {
    for (const image of ["web:2", "bad:3", "web:2"]) await cluster.deploy(web(image));
    assert.equal((await cluster.deploy({ isRollback: true })).rollbackTo, 1);
    assert.deepEqual(cluster.services, old);
  });

  describe("with a secret that a service of no stack cannot have as a variable", () => {
    const withKey = (data: string) => ({
      ...web("web:1"),
      secrets: [{ ...named("key"), data: Buffer.from(data) }],
    });
    const createUser = (secretId: string) => {
      const file = { name: "env:KEY", uid: "0", gid: "0" };
      const container = { image: "other:1", secrets: [{ secretId, secretName: "shop_key", file }] };
      const spec = {
        annotations: { name: "other" },
        replicated: { replicas: 1 },
        task: { container },
      };
      return cluster.control.createService({ spec });
    };
    let firstId = "";

    beforeEach(async () => {
      await cluster.deploy(withKey("text"));
      firstId = cluster.view.byName("secret", "shop_key")?.id ?? "";
    });

    it("are refused", async () => {
      await createUser(firstId);
      await assert.rejects(cluster.request(withKey("a\0b")), /shop_key.*KEY/);
      assert.equal(cluster.secret("key"), "text");
    });

    it("still end if that service comes meanwhile", async () => {
      await cluster.request({ ...withKey("a\0b"), ...web("web:2") });
      await createUser(firstId);
      assert.equal((await cluster.finish()).state, "RELEASE_DEPLOYED");
    });
  });

  it("are bounded, and take with them the images and secrets that only they have", async () => {
    const secret = (name: string, data: string) => ({ ...named(name), data: Buffer.from(data) });
    const needed = (tag: string) =>
      neededImages(cluster.view, [{ id: tag, digests: [], tags: [{ name: tag }] } as never])
        .length > 0;
    await cluster.deploy({ ...web("web:2"), secrets: [secret("gone", "a"), secret("key", "2")] });
    for (let version = 3; version <= 12; version += 1) {
      assert.deepEqual([cluster.secret("gone"), needed("web:2")], ["a", true]);
      await cluster.deploy({ ...web(`web:${version}`), secrets: [secret("key", `${version}`)] });
    }
    assert.deepEqual(numbers(), [12, 11, 10, 9, 8, 7, 6, 5, 4, 3]);
    assert.deepEqual(
      [cluster.secret("gone"), needed("web:2"), cluster.view.count("secret")],
      [undefined, false, 10],
    );
    await assert.rejects(
      cluster.request({ isRollback: true, rollbackTo: 2 }),
      /release 2 of stack shop is no longer kept; the kept ones are 3, 4/,
    );
  });

  it("keep the last good one through any number of failures", async () => {
    for (let count = 0; count < 11; count += 1) await cluster.deploy(web("bad:2"));
    assert.deepEqual(numbers(), [12, 11, 10, 9, 8, 7, 6, 5, 4, 1]);
  });

  it("are forgotten when another client has removed the stack", async () => {
    await cluster.control.removeService({ ref: "shop_web" });
    await cluster.run(70);
    assert.deepEqual(numbers(), []);
  });
});
