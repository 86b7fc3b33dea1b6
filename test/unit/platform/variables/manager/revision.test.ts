import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { revisionOf } from "../../../../../src/platform/variables/manager/revision.ts";
import { ControlDaemon } from "../../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "../../../cli/env/variable-stack.ts";

describe("the revision of a stack", () => {
  let shop: VariableStack;
  before(async () => {
    shop = new VariableStack(await ControlDaemon.start());
  });
  after(() => shop.stop());

  it("changes with an env file that a deploy stores without a release", async () => {
    const compose = `services: { web: { ${idle}, env_file: web.env, environment: [A=0] } }`;
    const flags = checkout(compose);
    const deploy = async (value: number) => {
      writeFileSync(fileIn(flags, "web.env"), `A=${value}`);
      const output = await shop.skep(`deploy ${flags}`);
      return { isNew: !output.includes("No changes"), revision: revisionOf(shop.view, "shop") };
    };
    const { revision } = await deploy(1);
    assert.deepEqual(await deploy(1), { isNew: false, revision });
    const edited = await deploy(2);
    assert.equal(edited.isNew, false);
    assert.notEqual(edited.revision, revision);
  });
});
