import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { runCommand } from "../../../../src/base/command.ts";
import { showingBuilds } from "../../../../src/cli/build/build-output.ts";
import { openProject } from "../../../../src/cli/project/open-project.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { withToolService } from "../../../../src/operations/deploy/run-tool.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { aSession } from "../../../support/fakes/session.ts";
import { checkout, idle, VariableStack } from "./variable-stack.ts";

const main = fileURLToPath(new URL("../../../../src/cli/main.js", import.meta.url));
const keys = `${idle}, env_file: web.env, environment: { PW: "\${PW:?}" }`;
const compose = `services:\n  web: { ${keys} }\n  tool: { ${keys}, profiles: [tools] }`;
const fileOf = (flags: string) => flags.split(" ")[1] ?? "";

describe("a clone without env files", () => {
  let shop: VariableStack;
  let [ann, clone] = ["", ""];
  const config = async (host: string, file: string, ...flags: string[]) =>
    (
      await runCommand(process.execPath, [
        main,
        "-H",
        host,
        "stack",
        "config",
        "-f",
        file,
        ...flags,
      ])
    ).stdout;

  before(async () => {
    shop = new VariableStack(await ControlDaemon.start());
    ann = checkout(compose, {
      ".env": "PW=local",
      "web.env": "COLOUR=#fff\nHASH='a$b'\nMODE=kept",
    });
    clone = fileOf(checkout(compose));
    await shop.env("set PW=hunter1");
    await shop.skep(`deploy ${ann}`);
  });
  after(() => shop.stop());

  it("has no diff", async () => {
    assert.match(await shop.skep(`stack diff -f ${clone} --resolve-image never`), /No changes/);
  });

  it("shows what the cluster keeps in `stack config`, which also works without one", async () => {
    assert.match(await config(shop.daemon.address, clone), /MODE: \(hidden\)\s+PW: \(hidden\)/);
    assert.match(await config(`${shop.daemon.address}-none`, fileOf(ann)), /PW: local/);
  });

  it("deploys that output only if it has the values, and then changes nothing", async () => {
    const deploy = `deploy -f ${clone}.printed --dry-run --resolve-image never`;
    writeFileSync(`${clone}.printed`, await config(shop.daemon.address, clone));
    assert.match(await shop.skep(deploy, 125), /printed:\d+: \(hidden\) stands for.*--show-values/);
    writeFileSync(`${clone}.printed`, await config(shop.daemon.address, clone, "--show-values"));
    assert.match(await shop.skep(deploy), /No changes/);
  });

  it("runs a service that is not deployed with the stack's values", async () => {
    const session = aSession({ client: new ApiClient(shop.daemon.address) });
    const env = await withToolService(
      showingBuilds(session),
      await openProject({ file: [clone] }),
      "tool",
      {},
      async (name) => shop.container(name)?.env,
    );
    assert.deepEqual(env, ["COLOUR=#fff", "HASH=a$b", "MODE=kept", "PW=hunter1"]);
  });
});
