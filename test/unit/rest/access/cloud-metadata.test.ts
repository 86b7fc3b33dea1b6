import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import { cloudMetadataLabel } from "../../../../src/model/networks/cloud-metadata.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

const specOf = (label: string | undefined, Name = "shop_web", Env: string[] = []) => ({
  Name,
  Labels: { [stackLabel]: "shop" },
  TaskTemplate: {
    ContainerSpec: { Image: "web:1", Env, Labels: label ? { [cloudMetadataLabel]: label } : {} },
  },
});

describe("a deployer's service that may reach the metadata service", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  const read = () =>
    api.allowed<{ Version: { Index: number }; Spec: ReturnType<typeof specOf> }>(
      "root",
      "GET /services/shop_web",
    );
  const update = async (spec: object, query = "", headers = {}, user = "ci") => {
    const line = `POST /services/shop_web/update?version=${(await read()).Version.Index}${query}`;
    return await api.call(user, line, spec, {}, headers);
  };
  const label = async () =>
    (await read()).Spec.TaskTemplate.ContainerSpec.Labels?.[cloudMetadataLabel];

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop");
    await api.allowed("root", "POST /services/create", specOf("true"));
  });
  afterEach(() => daemon.stop());

  it("keeps its label through an update and a rollback", async () => {
    assert.equal((await update(specOf("true", "shop_web", ["A=1"]))).status, 200);
    assert.equal((await update(specOf("true"), "&rollback=previous")).status, 200);
    assert.equal(await label(), "true");
  });

  it("does not pass it on to another service", async () => {
    const other = specOf("true", "shop_other");
    assert.equal(await api.missingRight("ci", "POST /services/create", other), "admin");
  });

  it("does not lose it by omission", async () => {
    assert.match((await update(specOf(undefined))).text(), /to keep the cloud's instance role/);
    assert.equal(await label(), "true");
  });

  it("can give it up, and gets it back by neither an update nor a rollback", async () => {
    assert.equal((await update(specOf("false"))).status, 200);
    assert.equal((await update(specOf("true"))).status, 403);
    assert.match(
      (await update(specOf("false"), "&rollback=previous")).text(),
      /still cannot reach/,
    );
    assert.equal(await label(), "false");
  });

  for (const [how, current, headers] of [
    ["that accepts the finding", "false", { "x-skep-accept": "metadata:shop_web" }],
    ["that skips the guard", "false", { "x-skep-guard": "skip" }],
    ["after an administrator has removed the label", undefined, {}],
  ] as const)
    it(`is reopened only by an administrator's rollback ${how}`, async () => {
      assert.equal((await update(specOf(current), "", {}, "root")).status, 200);
      const rollBack = (user: string) =>
        update(specOf(current), "&rollback=previous", headers, user);
      assert.equal((await rollBack("ci")).status, 403);
      assert.equal(await label(), current);
      assert.equal((await rollBack("root")).status, 200);
      assert.equal(await label(), "true");
    });
});
