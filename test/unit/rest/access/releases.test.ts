import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { ReleaseCreatedJson, ReleaseJson } from "../../../../src/api/wire/release.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { cloudMetadataLabel } from "../../../../src/model/networks/cloud-metadata.ts";
import { releaseReconciler } from "../../../../src/platform/deploys/manager/releases/release-reconciler.ts";
import { releaseWrites } from "../../../../src/platform/wiring/manager/control/release-writes.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { ReconcileLoop } from "../../../../src/store/reconcile-loop.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { seededRandom } from "../../../support/seeded-random.ts";
import { GuardedApi } from "./guarded-api.ts";

const of = (name: string, stack = "shop") => ({ Name: name, Labels: { [stackLabel]: stack } });
// Without replicas, a release ends although no node runs tasks.
const service = (name: string, container: object = {}, task: object = {}) => ({
  Spec: {
    ...of(name),
    Mode: { Replicated: { Replicas: 0 } },
    TaskTemplate: { ContainerSpec: { Image: "web:1", ...container }, ...task },
  },
});
const Mounts = [{ Type: "bind", Source: "/srv", Target: "/d" }];
const share = {
  Type: "volume",
  Source: "shop_share",
  Target: "/d",
  VolumeOptions: { DriverConfig: { Options: { type: "nfs", device: ":/a" } } },
};
const Profile = btoa('{"defaultAction":"SCMP_ACT_ALLOW"}');
const file = { Name: "f", UID: "0", GID: "0" };
const deploy = "POST /stacks/shop/releases";

describe("the releases of a deployer", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let loop: ReconcileLoop;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop\neu: deploy=shop-eu\nbob: read");
    loop = new ReconcileLoop(releaseReconciler(releaseWrites()), {
      ...daemon.memory,
      random: seededRandom(99),
      log: silentLogger,
    });
    loop.start();
    await api.allowed("root", "POST /networks/create", {
      ...of("bank_net", "bank"),
      Driver: "overlay",
    });
    await api.allowed("root", "POST /secrets/create", { ...of("bank_key", "bank"), Data: "YQ==" });
  });
  afterEach(async () => {
    await loop.stop();
    await daemon.stop();
  });

  async function release(user: string, body: object, line = deploy): Promise<ReleaseCreatedJson> {
    const answer = await api.allowed<ReleaseCreatedJson>(user, line, body);
    await daemon.memory.clock.run(100);
    return answer;
  }
  const inspect = (name: string) => api.allowed<ServiceJson>("root", `GET /services/${name}`);
  const web = [service("shop_web")];

  for (const [name, body, right] of [
    ["a bind mount", { Services: [service("shop_web", { Mounts })] }, "admin"],
    ["a foreign name", { Services: [service("web")] }, "admin"],
    [
      "a foreign secret",
      { Services: [service("shop_web", { Secrets: [{ SecretName: "bank_key", File: file }] })] },
      "secret=bank_key",
    ],
    [
      "a foreign network that it defines as its own",
      {
        Services: [service("shop_web", {}, { Networks: [{ Target: "bank_net" }] })],
        Networks: [{ ...of("bank_net"), Driver: "overlay" }],
      },
      "network=bank_net",
    ],
    [
      "a network with another driver",
      { Services: web, Networks: [{ ...of("shop_net"), Driver: "bridge" }] },
      "admin",
    ],
    [
      "a secret with a foreign name",
      { Services: web, Secrets: [{ ...of("key"), Data: "YQ==" }] },
      "admin",
    ],
    [
      "a config with a foreign name",
      { Services: web, Configs: [{ ...of("page"), Data: "YQ==" }] },
      "admin",
    ],
  ] as const) {
    it(`may not have ${name}`, async () => {
      const { index } = daemon.memory.store.view();
      assert.equal(await api.missingRight("ci", deploy, body), right);
      assert.equal(daemon.memory.store.view().index, index);
    });
  }

  it("cannot change or guess the secret of another stack", async () => {
    for (const Data of ["YQ==", "Yg=="]) {
      const answer = await api.call("ci", `${deploy}/dry-run`, {
        Services: web,
        Secrets: [{ ...of("bank_key"), Data }],
      });
      assert.match(answer.text(), /secret bank_key exists and belongs to the stack bank/);
    }
  });

  it("are closed to other deployers, and readers only see them", async () => {
    await release("ci", { Services: web });
    for (const line of [
      deploy,
      "POST /stacks/shop/rollback",
      "POST /stacks/shop/cancel",
      "POST /stacks/shop/files/read",
      "POST /stacks/shop/logins",
      "DELETE /stacks/shop?volumes=1",
      "DELETE /stacks/shop/releases",
    ]) {
      assert.equal(await api.missingRight("eu", line, {}), "deploy=shop");
      assert.equal(await api.missingRight("bob", line, {}), "deploy=shop");
    }
    assert.equal(await api.missingRight("eu", "GET /stacks/shop/releases/1"), "read=shop");
    assert.deepEqual(await api.allowed("eu", "GET /releases"), []);
    assert.equal((await api.allowed<ReleaseJson[]>("bob", "GET /releases"))[0]?.User, "ci");
  });

  it("show an expiry to the stack's deployers and to readers", async () => {
    assert.equal((await api.call("ci", deploy, { Services: web, Expires: "soon" })).status, 400);
    await release("ci", { Services: web, Expires: "3d" });
    for (const [user, count] of Object.entries({ ci: 1, bob: 1, eu: 0 }))
      assert.equal((await api.allowed<unknown[]>(user, "GET /expiries")).length, count, user);
    assert.equal((await api.call("ci", "DELETE /stacks/shop")).status, 400);
    assert.equal((await api.call("ci", "DELETE /stacks/shop?volumes=1")).status, 202);
  });

  it("may keep a service with a bind mount, but not change it or its config", async () => {
    const stack = (web: string, agent: string, Data = "YQ==") => ({
      Services: [
        service("shop_agent", {
          Image: agent,
          Mounts,
          Configs: [{ ConfigName: "shop_script", File: file }],
        }),
        service("shop_web", { Image: web }),
      ],
      Configs: [{ ...of("shop_script"), Data }],
    });
    await release("root", stack("web:1", "agent:1"));
    await release("ci", stack("web:2", "agent:1"));
    assert.equal((await inspect("shop_web")).Spec.TaskTemplate.ContainerSpec?.Image, "web:2");
    assert.equal(await api.missingRight("ci", deploy, stack("web:2", "agent:2")), "admin");
    assert.equal(await api.missingRight("ci", deploy, stack("web:2", "agent:1", "Yg==")), "admin");
    await api.allowed("ci", "POST /stacks/shop/rollback/dry-run", {});
    await release("root", { Services: web });
    assert.equal(await api.missingRight("ci", "POST /stacks/shop/rollback", {}), "admin");
  });

  it("keep a bind mount that an administrator has added by hand", async () => {
    const stack = (Image: string) => ({
      Services: [service("shop_agent"), service("shop_web", { Image })],
    });
    await release("ci", stack("web:1"));
    const update = `POST /services/shop_agent/update?version=${(await inspect("shop_agent")).Version.Index}`;
    await api.allowed("root", update, service("shop_agent", { Mounts }).Spec);
    for (const image of ["web:2", "web:3"]) {
      assert.match(
        (await release("ci", stack(image))).Warnings.join(),
        /shop_agent stays as it is/,
      );
      assert.equal(
        (await inspect("shop_agent")).Spec.TaskTemplate.ContainerSpec?.Mounts?.length,
        1,
      );
    }
  });

  it("keep one that an administrator has deployed, as from the console", async () => {
    const stack = (agent: object, Image: string) => ({
      Services: [service("shop_agent", agent), service("shop_web", { Image })],
    });
    await release("root", stack({ Mounts }, "web:1"));
    for (const image of ["web:2", "web:3"]) await release("ci", stack({}, image));
    assert.equal((await inspect("shop_agent")).Spec.TaskTemplate.ContainerSpec?.Mounts?.length, 1);
  });

  for (const [name, settings, right] of [
    ["a bind mount", { Mounts }, "admin"],
    ["a share", { Mounts: [share] }, "admin"],
    ["an AppArmor profile", { Labels: { "io.skep.security-opt": "apparmor=web" } }, "admin"],
    ["a seccomp profile", { Privileges: { Seccomp: { Mode: "custom", Profile } } }, "admin"],
    ["a privilege", { Labels: { "io.skep.privileged": "true" } }, undefined],
  ] as const) {
    it(`${right ? "may not" : "may"} drop ${name} of an administrator`, async () => {
      await release("root", { Services: [service("shop_web", settings)] });
      const changed = service("shop_web", { Image: "web:2" });
      const update = `POST /services/shop_web/update?version=${(await inspect("shop_web")).Version.Index}`;
      if (right === undefined) return void (await release("ci", { Services: [changed] }));
      assert.equal(await api.missingRight("ci", deploy, { Services: [changed] }), right);
      assert.equal(await api.missingRight("ci", update, changed.Spec), right);
    });
  }

  it("may not run another stack's build, unless an administrator has chosen it", async () => {
    const id = `sha256:${"ab".repeat(32)}`;
    const built = service("bank_web", { Image: `bank-web@${id}` });
    const Spec = { ...built.Spec, ...of("bank_web", "bank") };
    await release("root", { Services: [{ Spec, BuildKey: "k" }] }, "POST /stacks/bank/releases");
    for (const Image of ["bank-web", "bank-web:latest", `bank-web@${id}`, `shop-web@${id}`, id]) {
      const Services = [{ ...service("shop_web", { Image }), BuildKey: "k" }];
      assert.equal(await api.missingRight("ci", deploy, { Services }), "deploy=bank", Image);
    }
    const using = (Env: string[]) => ({
      Services: [service("shop_web", { Image: `bank-web@${id}`, Env })],
    });
    await release("root", using([]));
    await release("ci", using(["A=1"]));
  });

  it("may not run a removed stack's build while a node has the image", async () => {
    const id = `sha256:${"ab".repeat(32)}`;
    const built = service("bank_web", { Image: `bank-web@${id}` });
    const Spec = { ...built.Spec, ...of("bank_web", "bank") };
    await release("root", { Services: [{ Spec, BuildKey: "k" }] }, "POST /stacks/bank/releases");
    await api.allowed("root", "DELETE /services/bank_web");
    await api.allowed("root", "DELETE /stacks/bank/releases");
    const body = { Services: [service("shop_web", { Image: "bank-web" })] };
    await api.allowed("ci", `${deploy}/dry-run`, body);
    const description = { images: { images: [{ id, tags: [{ name: "bank-web:latest" }] }] } };
    daemon.memory.seed("node", completeObject("node", { id: "holder", description }));
    assert.equal(await api.missingRight("ci", deploy, body), "deploy=bank");
  });

  it("keep the metadata service closed in a rollback, and say so", async () => {
    const labelled = (value: string, ...Env: string[]) => ({
      Services: [service("shop_web", { Labels: { [cloudMetadataLabel]: value }, Env })],
    });
    await release("root", labelled("true"));
    await release("ci", labelled("true", "A=1"));
    const omitting = { Services: [service("shop_web", { Env: ["A=2"] })] };
    assert.equal(await api.missingRight("ci", deploy, omitting), "admin");
    await release("ci", labelled("false", "A=2"));
    const { Warnings } = await release("ci", {}, "POST /stacks/shop/rollback");
    assert.match(Warnings.join(), /shop_web still cannot reach/);
    const { Env, Labels } = (await inspect("shop_web")).Spec.TaskTemplate?.ContainerSpec ?? {};
    assert.deepEqual([Env, Labels?.[cloudMetadataLabel]], [["A=1"], "false"]);
  });

  it("cannot claim a public image as a build", async () => {
    const Image = `web:1@sha256:${"ab".repeat(32)}`;
    await release("ci", { Services: [{ ...service("shop_web", { Image }), BuildKey: "k" }] });
    await api.allowed("eu", "POST /services/create", {
      ...service("x").Spec,
      ...of("shop-eu_web", "shop-eu"),
    });
  });

  it("may not mount a volume whose recorded owner has no services", async () => {
    const [id, home] = ["shop_eu_data", { nodeId: "gone", copyId: "c" }];
    const owner = { stack: "shop_eu", claim: "CLAIM_NAME" } as const;
    daemon.memory.seed("volume", completeObject("volume", { id, name: id, owner, home }));
    const Services = [
      service("shop_web", { Mounts: [{ Type: "volume", Source: id, Target: "/d" }] }),
    ];
    assert.equal(await api.missingRight("ci", deploy, { Services }), `volume=${id}`);
    assert.equal(await api.missingRight("ci", `DELETE /swarm/volumes/${id}`), "deploy=shop_eu");
  });

  it("have builds with only their own tags", async () => {
    const limits: (string | undefined)[] = [];
    daemon.backend.node.builder.build = async ({ limitedTo }) => `sha256:${limits.push(limitedTo)}`;
    await api.allowed("root", "POST /services/create", {
      ...service("x", { Image: "shop-tools:1" }).Spec,
      Labels: {},
    });
    for (const [query, right] of [
      ["", "admin"],
      ["t=nginx", "admin"],
      ["t=shop", "admin"],
      ["t=shop-web&t=debian:12", "admin"],
      ["t=shop-a/b", "admin"],
      ["t=shop-tools:2", "admin"],
      ["t=shop-eu-web", "deploy=shop-eu"],
      ["t=shop-web&networkmode=host", "admin"],
      ["t=shop-web&stack=bank", "deploy=bank"],
    ]) {
      assert.equal(await api.missingRight("ci", `POST /build?${query}`), right, query);
    }
    assert.equal(
      (await api.call("ci", "POST /build?t=shop-web:1&t=shop_web&stack=shop")).status,
      200,
    );
    assert.deepEqual(limits, ["shop"]);
  });

  it("have the same limits in the session of a build, and no session of BuildKit", async () => {
    const admitted: unknown[] = [];
    daemon.backend.node.buildSessions.prepare = async ({ user, limitedTo }) => {
      admitted.push([user, limitedTo]);
      throw new Error("no node builds here");
    };
    const upgrade = { connection: "Upgrade", upgrade: "h2c" };
    const open = (query: string) =>
      api.call("ci", `POST /build/session?${query}`, undefined, {}, upgrade);
    for (const query of ["t=nginx", "t=shop-web&networkmode=host", "t=shop-web&stack=bank"])
      assert.equal((await open(query)).status, 403, query);
    await open("t=shop-web&stack=shop");
    assert.deepEqual(admitted, [["ci", "shop"]]);
    for (const query of ["t=nginx", "t=shop-web&session=theirs"])
      assert.equal(await api.missingRight("ci", `POST /build?version=2&${query}`), "admin", query);
  });
});
