import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { DryRunResponseJson } from "../../../../src/api/wire/dry-run.ts";
import { acceptHeader, guardHeader } from "../../../../src/api/wire/guard.ts";
import { clientHeader } from "../../../../src/api/wire/release.ts";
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

  const answered = {
    ...opened,
    Labels: { ...opened.Labels, "skep.accept": "allow:shop.test" },
  };
  const update = async () => {
    const { Version } = await api.allowed<ServiceJson>("ci", "GET /services/shop_web");
    return `POST /services/shop_web/update?version=${Version.Index}`;
  };
  const writes = {
    update: async (spec: object) => [await update(), spec] as const,
    release: async (Spec: object) =>
      ["POST /stacks/shop/releases", { Services: [{ Spec }] }] as const,
  };
  const unversionedSkep = { [guardHeader]: "skip", [clientHeader]: "ci" };

  for (const [noun, request] of Object.entries(writes)) {
    const send = async (spec: object, headers: Record<string, string> = {}) =>
      api.call("ci", ...(await request(spec)), {}, headers);

    it(`refuses a harmful ${noun} that no answer names`, async () => {
      for (const headers of [{}, { [acceptHeader]: "login:shop.test" }, unversionedSkep]) {
        const refused = await send(opened, headers);
        assert.equal(refused.status, 409, refused.text());
        const { message, Findings } = JSON.parse(refused.text());
        assert.equal(Findings[0].Name, "allow:shop.test");
        assert.match(message, /label "skep.accept=allow:shop.test"/);
      }
    });

    for (const headers of [{ [acceptHeader]: "allow:shop.test" }, { [guardHeader]: "skip" }])
      it(`lets the ${noun} pass with ${JSON.stringify(headers)}`, async () => {
        const response = await send(opened, headers);
        assert.ok(response.status < 300, response.text());
      });

    it(`lets the ${noun} pass with the label, and warns`, async () => {
      const { Warnings } = JSON.parse((await send(answered)).text());
      assert.ok(Warnings.includes(finding), String(Warnings));
    });

    it(`refuses the ${noun} if the label's answer is spent, unless it has a new note`, async () => {
      const closed = { ...answered, Labels: { ...answered.Labels, ...site("shop").Labels } };
      await api.allowed("ci", await update(), closed);
      const refused = await send(answered);
      assert.equal(refused.status, 409, refused.text());
      const [, renewed] = /"skep.accept=(.*?)"/.exec(JSON.parse(refused.text()).message) ?? [];
      const response = await send({
        ...opened,
        Labels: { ...opened.Labels, "skep.accept": renewed },
      });
      assert.ok(response.status < 300, response.text());
    });
  }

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
