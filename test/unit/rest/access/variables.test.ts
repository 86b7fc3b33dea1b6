import assert from "node:assert/strict";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import type { StackValuesJson } from "../../../../src/api/wire/variables.ts";
import { releasesOf } from "../../../../src/model/releases.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, VariableStack } from "../../cli/env/variable-stack.ts";
import { GuardedApi } from "./guarded-api.ts";

const compose = `services:
  web: { image: "images.test/a:$PW", command: [$PW], environment: [PIN], deploy: { replicas: 0, labels: { a: $PW } } }
configs: { page: { content: "is $PW" } }`;
const path = "/stacks/shop/variables";

describe("the rights to variables", () => {
  let shop: VariableStack;
  let api: GuardedApi;

  before(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    api = new GuardedApi(
      shop.daemon,
      "ci: deploy=shop, read\neu: deploy=eu\nbob: read\npr: deploy=shop-pr-*, env=shop",
    );
    await shop.env("set PW=hunter1 PIN=7");
    await shop.skep(`deploy ${checkout(compose)}`);
  });
  after(() => shop.stop());

  for (const [line, missing] of [
    [`GET ${path}`, { ci: "", bob: "", pr: "", eu: "read=shop" }],
    [`GET ${path}/values`, { ci: "", bob: "deploy=shop", pr: "", eu: "env=shop" }],
    [`POST ${path}`, { ci: "", bob: "deploy=shop", pr: "deploy=shop", eu: "deploy=shop" }],
  ] as const) {
    for (const [user, right] of Object.entries(missing)) {
      it(`${right ? "refuse" : "allow"} ${line} for ${user}`, async () => {
        const body = { Set: { OTHER: "hunter2" } };
        if (right) assert.equal(await api.missingRight(user, line, body), right);
        else await api.allowed(user, line, body);
      });
    }
  }

  it("hide the values from a reader, also in a long list, but not from a deployer", async () => {
    const spec = shop.view.byName("service", "shop_web")?.spec?.task ?? null;
    for (let at = 0; at < 150; at += 1) shop.daemon.memory.seed("task", { id: `t${at}`, spec });
    const read = async (user: string, one: string) =>
      JSON.stringify(await api.allowed(user, `GET ${one}`));
    for (const one of [
      "/services",
      "/services/shop_web",
      "/tasks",
      "/releases",
      "/stacks/shop/releases/1",
    ]) {
      assert.doesNotMatch(await read("bob", one), /hunter|PIN=7/, one);
      assert.match(await read("ci", one), /hunter/, one);
    }
    assert.doesNotMatch(await read("root", path), /hunter/);
    assert.ok((await read("bob", "/configs")).includes(btoa("(hidden)")));
  });

  it("keep the values out of the audit log", async () => {
    const { Spec, Version } = await api.allowed<ServiceJson>("ci", "GET /services/shop_web");
    await api.allowed("ci", `POST /services/shop_web/update?version=${Version.Index}`, Spec);
    assert.equal(api.entries.at(-1)?.image, "images.test/a:(hidden)");
    assert.doesNotMatch(JSON.stringify(api.entries), /hunter/);
  });

  it("refuse a deploy that has missed a change", async () => {
    const { Inputs, Revision } = await api.allowed<StackValuesJson>("ci", `GET ${path}/values`);
    const { Spec } = await api.allowed<ServiceJson>("ci", "GET /services/shop_web");
    await api.allowed("ci", `POST ${path}`, { Set: { PIN: "8" } });
    const answer = await api.call("ci", "POST /stacks/shop/releases", {
      Services: [{ Spec }],
      Inputs,
      Revision,
    });
    assert.match(answer.text(), /have changed since this command began/);
  });

  it("give the compose files only to a deployer, also those of a failed first deploy", async () => {
    const assertReaders = async () => {
      const read = async (user: string) =>
        JSON.stringify(await api.allowed(user, `GET ${path}/values`));
      assert.match(await read("ci"), /is \$PW/);
      assert.doesNotMatch(await read("pr"), /is \$PW/);
    };
    await assertReaders();
    const { memory } = shop.daemon;
    const failure = { message: "it has failed", taskId: "", log: "" };
    for (const release of releasesOf(shop.view, "shop")) {
      await memory.store.update((tx) => tx.remove("release", release.id));
      memory.seed("release", { ...release, state: "RELEASE_FAILED", failure });
    }
    await assertReaders();
  });
});
