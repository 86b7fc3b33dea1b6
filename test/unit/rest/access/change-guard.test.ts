import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { DryRunResponseJson } from "../../../../src/api/wire/dry-run.ts";
import { guardHeader } from "../../../../src/api/wire/guard.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

const site = (stack: string, options = ",allow=10.0.0.0/8") => ({
  Name: `${stack}_web`,
  Labels: { [stackLabel]: stack, "skep.routes": `${stack}.test:80${options}` },
  TaskTemplate: { ContainerSpec: { Image: "web" } },
});
const opened = site("shop", "");
const finding = "site shop.test loses the protection of allow=10.0.0.0/8";

describe("the change guard for a deployer", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, "ci: deploy=shop route=shop.test");
    await api.allowed("root", "POST /networks/create", {
      Name: "ingress",
      Driver: "overlay",
      Ingress: true,
    });
    for (const stack of ["shop", "bank"])
      await api.allowed("root", "POST /services/create", site(stack));
  });
  afterEach(() => daemon.stop());

  async function rejectsAndThenWarns(line: string, body: object): Promise<void> {
    const rejected = await api.call("ci", line, body, {}, { [guardHeader]: "reject" });
    assert.equal(rejected.status, 409, rejected.text());
    assert.equal(JSON.parse(rejected.text()).Findings[0].Text, finding);
    const { Warnings } = await api.allowed<{ Warnings: string[] }>("ci", line, body);
    assert.ok(Warnings.includes(finding), String(Warnings));
  }

  it("rejects an update on request, and only warns other clients", async () => {
    const { Version } = await api.allowed<ServiceJson>("ci", "GET /services/shop_web");
    await rejectsAndThenWarns(`POST /services/shop_web/update?version=${Version.Index}`, opened);
  });

  it("does the same for a release", () =>
    rejectsAndThenWarns("POST /stacks/shop/releases", { Services: [{ Spec: opened }] }));

  it("shows no sites of other stacks in a dry run", async () => {
    const { Findings } = await api.allowed<DryRunResponseJson>("ci", "POST /services/dry-run", {
      StoppedServices: ["shop_web", "bank_web"],
    });
    assert.deepEqual(
      Findings?.map(({ Stack }) => Stack),
      ["shop"],
    );
  });
});
