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
    ["--expires 1d --env-from tests", "CI", "none"],
    ["--expires 1d", "CI", "none"],
    ["--expires 1d --with-file .env", "CI", "hunter1"],
    ["--expires 1d", "production's checkout", "none"],
    ["--expires 1d", "another checkout", "none"],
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

  const mounting = (mount: string, rest = "") =>
    checkout(`services: { web: { ${idle}, volumes: ["${mount}"] } }
volumes: { files: { external: true }, own: {} }\n${rest}`);

  for (const [production, preview, name] of [
    ["files:/d", "files:/d", "share:files"],
    ["files:/d:ro", "files:/d", "share:files"],
    ["files:/d", "files:/d:ro", ""],
    ["own:/d", "own:/d", ""],
    ["own:/d", "files:/d", ""],
  ] as const) {
    it(`with ${preview} beside production's ${production} needs ${name || "no answer"}`, async () => {
      await shop.skep(`deploy ${mounting(production)}`);
      const deploy = `deploy ${mounting(preview)} -p pr --expires 1d`;
      if (name) {
        assert.match(
          await shop.skep(deploy, 1),
          new RegExp(`stack shop uses.*--accept ${name}`, "s"),
        );
        assert.equal(shop.container("pr_web"), undefined);
      }
      await shop.skep(name ? `${deploy} --accept ${name}` : deploy);
      assert.match(await shop.skep(deploy), /No changes/);
    });
  }

  it("shares with other previews, and takes an answer from the compose file", async () => {
    await shop.skep(`deploy ${mounting("files:/d")} -p pr1 --expires 1d`);
    await shop.skep(`deploy ${mounting("files:/d")} -p pr2 --expires 1d`);
    const answered = mounting("files:/d", "x-skep-accept: [share:files]");
    await shop.skep(`deploy ${answered}`);
    for (const stack of ["pr3", "pr4"])
      await shop.skep(`deploy ${answered} -p ${stack} --expires 1d`);
  });

  it("gets no secret or volume of production through an update either", async () => {
    await shop.skep(`secret create key ${fileIn(ann, ".gitignore")}`);
    await shop.skep(`deploy ${mounting("files:/d")}`);
    await shop.skep("service update -d --secret-add key shop_web");
    await shop.skep(`deploy ${mounting("own:/d")} -p pr --env-from tests`);
    assert.match(
      await shop.skep("service update -d --secret-add key pr_web", 1),
      /read secret key/,
    );
    const mount = "--mount-add source=files,target=/f";
    assert.match(await shop.skep(`service update -d ${mount} pr_web`, 1), /share:files/);
  });

  it("is refused with a file that does not exist", async () => {
    assert.match(await shop.skep(`deploy ${ann} --with-file nope`, 125), /"nope" for --with-file/);
  });
});
