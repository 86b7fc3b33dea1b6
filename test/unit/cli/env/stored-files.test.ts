import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "./variable-stack.ts";

const compose = `services:
  web: { ${idle}, env_file: [.env, .env.production], hostname: "\${SIGNUPS:-on}" }
  db: { ${idle}, env_file: db.env }`;
const files = {
  ".env": "PW=hunter1\nURL=pg://$PW@db\nDB=development",
  ".env.production": "DB=live-db",
  ".env.staging": "COMPOSE_PROJECT_NAME=staging\nSIGNUPS=few",
  "db.env": "ROOT=hunter0",
  "other.env": "PW=hunter5",
};
const firstEnv = ["DB=live-db", "PW=hunter1", "URL=pg://hunter1@db"];

describe("the stored env files of a stack", () => {
  let shop: VariableStack;
  let client: ApiClient;
  let [ann, ci] = ["", ""];
  const store = (name: string, flags = "") => shop.env(`import ${fileIn(ann, name)}${flags}`);
  const isUnchanged = async () => {
    for (const flags of [ci, ann, ci])
      assert.match(await shop.skep(`deploy ${flags}`), /No changes/);
  };

  beforeEach(async () => {
    [ann, ci] = [checkout(compose, files), checkout(compose)];
    shop = new VariableStack(await ControlDaemon.start());
    client = new ApiClient(shop.daemon.address);
    await shop.skep(`deploy ${ann}`);
  });
  afterEach(() => shop.stop());

  it("keep their order and their references", async () => {
    assert.match(await store(".env"), /as its file \.env\. No service changes/);
    await shop.env("set PW=hunter2");
    assert.deepEqual(shop.container()?.env, ["DB=live-db", "PW=hunter2", "URL=pg://hunter2@db"]);
    assert.match(await store(".env"), /PW keeps the value.*No service changes/s);
    assert.match(
      await shop.skep("env ls -p shop"),
      /^DB .* imported +the stored \.env\.production +the stored \.env$/m,
    );
    await isUnchanged();
  });

  it("keep the order of several --env-file", async () => {
    const flags = checkout(`services: { web: { ${idle}, hostname: $DB } }`, files);
    await shop.skep(
      `deploy ${flags} --env-file ${fileIn(flags, ".env")} --env-file ${fileIn(flags, ".env.production")} --accept values:.env.production`,
    );
    assert.match(await store(".env"), /No service changes/);
    assert.equal(shop.container()?.hostname, "live-db");
  });

  it("go to the stack that they name", async () => {
    await shop.skep(`env import ${fileIn(ann, ".env.staging")} -f ${fileIn(ann, "compose.yaml")}`);
    assert.doesNotMatch(await shop.skep("env ls -q -p shop"), /SIGNUPS/);
    await shop.skep(`deploy ${ann} -p staging`);
    assert.equal(shop.container("staging_web")?.hostname, "few");
  });

  it("override all files if the project does not know their name, unless --as gives one", async () => {
    await store("other.env", " --as db.env");
    assert.deepEqual(
      [shop.container()?.env, shop.container("shop_db")?.env],
      [firstEnv, ["PW=hunter5", "ROOT=hunter0"]],
    );
    await store("other.env");
    assert.ok(shop.container()?.env.includes("URL=pg://hunter5@db"));
    await isUnchanged();
  });

  it("lose a variable for good, and a new value finds its service again", async () => {
    await shop.env("unset ROOT");
    await isUnchanged();
    assert.deepEqual(shop.container("shop_db")?.env, []);
    await shop.env("set ROOT=hunter3");
    assert.deepEqual(
      [shop.container()?.env, shop.container("shop_db")?.env],
      [firstEnv, ["ROOT=hunter3"]],
    );
  });

  it("do not bring back a replaced value, however often it is unset", async () => {
    await shop.env("set ROOT=hunter3");
    for (const _ of [1, 2]) await shop.env("unset ROOT");
    await isUnchanged();
    assert.deepEqual(shop.container("shop_db")?.env, []);
    await shop.env("unset --all");
    assert.equal(shop.view.count("variables"), 0);
  });

  it("do not get a variable that the compose file uses elsewhere, as the dry run says", async () => {
    const { index } = shop.view;
    const { Changes } = JSON.parse(await shop.env("set SIGNUPS=off --dry-run --format json"));
    assert.deepEqual(
      [Changes.length, Changes[0].Name, process.exitCode, shop.view.index],
      [1, "shop_web", 2, index],
    );
  });

  it("take over from the values that 0.5.0 has imported", async () => {
    await client.variables.change("shop", {
      Set: { PW: "hunter1", URL: "pg://hunter1@db" },
      Unset: [],
    });
    await isUnchanged();
    writeFileSync(fileIn(ann, ".env"), files[".env"].replace("hunter1", "hunter2"));
    await store(".env");
    assert.ok(shop.container()?.env.includes("URL=pg://hunter2@db"));
    assert.deepEqual((await client.variables.values("shop")).Stored, {});
  });

  it("are not undone by a client that does not read them", async () => {
    const request = async () => ({
      Services: await client.services.list(),
      Files: ["compose.yaml"],
    });
    const old = await request();
    await shop.env("set PW=hunter2");
    await assert.rejects(client.releases.deploy("shop", old), /would undo PW; use `skep deploy`/);
    assert.match(
      (await client.releases.dryRunDeploy("shop", await request())).Warnings.join(),
      /does not read/,
    );
  });

  it("can stay at a rollback, also in a secret", async () => {
    const version = (name: string) =>
      checkout(
        `services: { web: { ${idle}, hostname: ${name}, secrets: [key] } }\nsecrets: { key: { environment: PW } }`,
      );
    await shop.skep(`deploy ${version("old")}`);
    await shop.skep(`deploy ${version("new")}`);
    await shop.env("set PW=hunter2");
    await shop.skep("rollback shop -d --to 2");
    const { hostname, secrets = [] } = shop.container() ?? {};
    assert.deepEqual(
      [hostname, String(shop.view.get("secret", secrets[0]?.secretId ?? "")?.spec?.data)],
      ["old", "hunter2"],
    );
  });

  it("are not stored for a mistyped stack without a warning", async () => {
    assert.match(
      await shop.skep("env set -p shpo A=1"),
      /there is no stack shpo.*the stacks are shop/,
    );
  });
});
