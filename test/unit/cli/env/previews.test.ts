import assert from "node:assert/strict";
import { runCommand } from "../../../../src/base/command.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "./variable-stack.ts";

const compose = `services: { web: { ${idle}, environment: { PW: "\${PW:-none}" } } }`;

describe("a preview", () => {
  const { CI = "" } = process.env;
  let shop: VariableStack;
  let ann = "";

  beforeEach(async () => {
    ann = checkout(compose, { ".env": "PW=hunter1", ".gitignore": ".env" });
    await runCommand("git", ["init", "-q", fileIn(ann, ".")]);
    shop = new VariableStack(await ControlDaemon.start());
    await shop.skep("env set -p tests A=1");
  });
  afterEach(() => {
    process.env["CI"] = CI;
    return shop.stop();
  });

  for (const [flags, place, value] of [
    ["--expires 1d --env-from tests", "production's checkout", "none"],
    ["--expires 1d --env-from tests", "another checkout", "none"],
    ["--expires 1d --env-from tests", "CI", "hunter1"],
    ["--expires 1d", "production's checkout", "none"],
    ["--expires 1d", "another checkout", "hunter1"],
    ["--env-from tests", "production's checkout", "none"],
    ["--env-from tests --with-file .env", "production's checkout", "hunter1"],
    ["--env-from shop", "production's checkout", "hunter1"],
  ]) {
    it(`with ${flags} from ${place} gets PW=${value}, also at its next deploy`, async () => {
      process.env["CI"] = place === "CI" ? "true" : "";
      if (place === "production's checkout") await shop.skep(`deploy ${ann}`);
      await shop.skep(`deploy ${ann} -p pr ${flags}`);
      assert.match(await shop.skep(`deploy ${ann} -p pr`), /No changes/);
      assert.deepEqual(shop.container("pr_web")?.env, [`PW=${value}`]);
    });
  }

  it("gets its own network, although the file fixes its name", async () => {
    const flags = checkout(`${compose}\nnetworks: { default: { name: backend } }`);
    await shop.skep(`deploy ${flags}`);
    assert.match(await shop.skep(`deploy ${flags} -p pr --expires 1d`), /\+ network pr_default/);
  });

  it("is refused with a file that does not exist", async () => {
    assert.match(await shop.skep(`deploy ${ann} --with-file nope`, 125), /"nope" for --with-file/);
  });
});
