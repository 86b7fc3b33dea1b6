import assert from "node:assert/strict";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

describe("the routes of a stack, for a right with *", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  before(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(
      daemon,
      "pr: deploy=shop-pr-*\nwide: deploy=shop-pr-*, read, env=shop*\nbare: env=shop",
    );
  });
  after(() => daemon.stop());

  for (const [line, body] of [
    ["POST /stacks/NAME/files/read", { ID: "a" }],
    ["POST /stacks/NAME/files/dry-run", { Keys: [], Archives: [{ Name: "a", Digest: "0" }] }],
    ["POST /stacks/NAME/logins", {}],
    ["POST /stacks/NAME/rights/dry-run", {}],
    ["POST /stacks/NAME/variables", { Set: { KEY: "value" } }],
    ["DELETE /stacks/NAME?volumes=1", undefined],
  ] as const) {
    it(`allow ${line} only for the stacks that it covers`, async () => {
      for (const user of ["pr", "wide"]) {
        await api.allowed(user, line.replace("NAME", "shop-pr-7"), body);
        for (const stack of ["shop", "shop-pr", "shop-prod", "SHOP-PR-7", "my-shop-pr-7"]) {
          const missing = await api.missingRight(user, line.replace("NAME", stack), body);
          assert.equal(missing, `deploy=${stack}`);
        }
      }
    });
  }

  for (const [user, from, right] of [
    ["pr", "shop-pr-8", ""],
    ["pr", "shop", "env=shop"],
    ["wide", "shop-test", ""],
    ["wide", "bank", "env=bank"],
  ] as const) {
    it(`${right ? "refuse" : "allow"} --env-from ${from} for ${user}`, async () => {
      for (const [line, body] of [
        ["POST /stacks/shop-pr-9/rights/dry-run", { EnvFrom: from }],
        [`GET /stacks/${from}/variables/values`, undefined],
      ] as const) {
        if (right) assert.equal(await api.missingRight(user, line, body), right);
        else await api.allowed(user, line, body);
      }
    });
  }

  it("give no values to a user who deploys nothing", async () =>
    assert.equal(
      await api.missingRight("bare", "GET /stacks/shop/variables/values"),
      "deploy=shop",
    ));
});
