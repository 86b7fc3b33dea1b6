import assert from "node:assert/strict";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "../env/variable-stack.ts";

describe("a malformed image name", () => {
  const refusal =
    /compose\.yaml:5:5: services\.worker\.image "images\.test\/w:" is not valid: a tag has/;
  let shop: VariableStack;
  let project = "";

  before(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    project = checkout(
      `services:\n  web: { ${idle} }\n  worker:\n    image: "images.test/w:\${TAG:-}"`,
    );
  });
  after(() => shop.stop());

  it("is refused at its line, and nothing is deployed", async () => {
    assert.match(await shop.skep(`deploy ${project}`, 1), refusal);
    assert.match(
      await shop.skep(`stack deploy -c ${fileIn(project, "compose.yaml")} shop`, 1),
      refusal,
    );
    assert.equal(shop.container(), undefined);
  });

  it("does not hinder the deploy of another service", async () => {
    await shop.skep(`deploy ${project} web`);
    assert.equal(shop.container()?.image, "images.test/a");
  });
});
