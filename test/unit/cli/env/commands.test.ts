import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { clusterStateDigest } from "../../../../src/platform/backups/manager/repository/schedule.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "./variable-stack.ts";

const compose = `services:
  web: { ${idle}, env_file: web.env, command: "serve \${PW:-changeme}", ports: ["\${WEB_PORT:-80}:80"], environment: { URL: $DB_URL } }
  db: { ${idle}, env_file: db.env, environment: [PW] }`;
const files = {
  ".env": "PW=hunter1\nDB_URL=pg://u:$PW@db\nWEB_PORT=8080\nCLOUD_KEY=unrelated",
  "web.env": "SIGNUPS=on",
  "db.env": "ROOT_PW='hunter$0'",
};
const oneService = (keys: string, rest = "") =>
  checkout(`services:\n  web: { ${idle}, ${keys} }\n${rest}`);

describe("the variables of a stack", () => {
  let shop: VariableStack;
  let [ann, ci] = ["", ""];
  const isUnchanged = async (...all: string[]) => {
    for (const flags of all) assert.match(await shop.skep(`deploy ${flags}`), /No changes/);
  };

  beforeEach(async () => {
    [ann, ci] = [checkout(compose, files), checkout(compose)];
    shop = new VariableStack(await ControlDaemon.start());
  });
  afterEach(() => shop.stop());

  for (const isOld of [false, true]) {
    it(`stay for a clone without env files${isOld ? ", also after a deploy of 0.4.0" : ""}`, async () => {
      await shop.skep(`deploy ${ann}`);
      if (isOld) await shop.dropInputs();
      assert.match(
        await shop.skep(`deploy ${ci}`),
        /Kept the stack's \.env, which this checkout lacks.*No changes/s,
      );
      await isUnchanged(ci, ann, ci);
      assert.doesNotMatch(JSON.stringify([...shop.view.all("release")]), /unrelated/);
    });

    it(`are named before another checkout's file replaces them${isOld ? ", also after a deploy of 0.4.0" : ""}`, async () => {
      await shop.skep(`deploy ${ann}`);
      if (isOld) await shop.dropInputs();
      const bob = checkout(compose, { ".env": files[".env"].replace("hunter1", "hunter2") });
      assert.match(
        await shop.skep(`deploy ${bob}`, 1),
        /changes PW.* with this checkout's private \.env.*--accept values:\.env/s,
      );
      await isUnchanged(ci);
    });
  }

  it("may choose a pull policy, whose limit the first deploy names", async () => {
    await shop.env("set PULL=never");
    const deploy = `deploy ${oneService("pull_policy: $PULL")}`;
    assert.match(await shop.skep(deploy), /shop_web: .*still fetches it/);
    assert.doesNotMatch(await shop.skep(deploy), /still fetches/);
  });

  it("go with `unset`, or with their lines", async () => {
    await shop.skep(`deploy ${ann}`);
    await shop.env("unset ROOT_PW");
    await isUnchanged(ci);
    assert.deepEqual(shop.container("shop_db")?.env, ["PW=hunter1"]);
    writeFileSync(fileIn(ann, ".env"), "");
    await shop.skep(`deploy ${ann}`);
    assert.deepEqual(shop.container()?.args, ["serve", "changeme"]);
  });

  it("can be set before the first deploy, stand in for env files, and outlast the stack", async () => {
    assert.match(await shop.skep(`deploy ${ci}`, 1), /there is no file/);
    const digest = clusterStateDigest(shop.view);
    await shop.env("set PW=hunter2 DB_URL=a=b");
    assert.notEqual(clusterStateDigest(shop.view), digest);
    assert.match(await shop.skep(`deploy ${ci}`), /stand in for web.env/);
    assert.deepEqual(shop.container()?.env, ["DB_URL=a=b", "PW=hunter2", "URL=a=b"]);
    assert.match(await shop.skep("stack rm shop"), /Keeping the stored variables/);
    assert.match(await shop.skep("env ls -p shop"), /^DB_URL .*\nPW /m);
    assert.equal(await shop.skep("env ls -q -p shop --filter name=DB"), "DB_URL");
    await shop.env("unset --all");
    assert.equal(shop.view.count("variables"), 0);
  });

  it("change without the folder, as a deploy would change them", async () => {
    await shop.skep(`deploy ${ann}`);
    await shop.env("set PW=hunter2 ROOT_PW=hunter3 WEB_PORT=81 NEW=1");
    assert.deepEqual(shop.container()?.env, ["NEW=1", "SIGNUPS=on", "URL=pg://u:hunter2@db"]);
    assert.deepEqual(shop.container("shop_db")?.env, ["NEW=1", "PW=hunter2", "ROOT_PW=hunter3"]);
    assert.match(
      await shop.skep(`deploy ${ann}`),
      /Kept PW, WEB_PORT .* \.env differs.*No changes/s,
    );
    assert.match(await shop.skep("stack history shop"), /variables: PW, ROOT_PW/);
    assert.match(await shop.env("unset PW NEW"), /earlier value of PW from \.env is removed too/);
    await isUnchanged(ci, ann);
  });

  it("leave other changes by hand alone", async () => {
    await shop.skep(`deploy ${ann}`);
    await shop.skep("service update -d --env-add SIGNUPS=off shop_web");
    await shop.env("set PW=hunter2");
    assert.ok(shop.container()?.env.includes("SIGNUPS=off"));
    assert.match(await shop.skep(`deploy ${ci} --dry-run`), /changed by hand .*SIGNUPS/);
    await shop.env("set SIGNUPS=on");
    assert.ok(shop.container()?.env.includes("SIGNUPS=on"));
  });

  it("return a field to its value after a change by hand, and make no empty release", async () => {
    await shop.skep(`deploy ${oneService(`hostname: "\${NAME:-a}"`)}`);
    await shop.skep("service update -d --hostname b shop_web");
    assert.match(await shop.env("set OTHER=1"), /No service changes/);
    await shop.env("set NAME=a");
    assert.equal(shop.container()?.hostname, "a");
  });

  it("give a secret other content", async () => {
    const flags = oneService(
      "secrets: [key]",
      "secrets: { key: { environment: PW }, spare: { file: compose.yaml } }",
    );
    await shop.env("set PW=hunter1");
    await shop.skep(`deploy ${flags}`);
    await shop.env("set PW=hunter2");
    assert.equal(
      shop.view.get("secret", shop.container()?.secrets[0]?.secretId ?? "")?.spec?.data.toString(),
      "hunter2",
    );
    await isUnchanged(flags);
  });

  it("say why they need the folder, and do not hold later changes up", async () => {
    const flags = oneService(`volumes: ["./data:/\${DIR:-a}"], environment: [PW]`);
    await shop.skep(`deploy ${flags}`);
    assert.match(await shop.env("set DIR=b"), /files that service web mounts; run `skep deploy`/);
    await shop.env("set PW=hunter1");
    assert.deepEqual(shop.container()?.env, ["PW=hunter1"]);
    await shop.skep(`deploy ${flags}`);
    assert.equal(shop.container()?.mounts[0]?.target, "/b");
  });

  it("stay stored at a rollback, which says so, and show in no diff", async () => {
    const flags = oneService("hostname: $PW, command: [$PW], labels: { a: $PW }");
    await shop.env("set PW=hunter1");
    await shop.skep(`deploy ${flags} --show-values`);
    await shop.env("set PW=hunter2");
    for (const line of ["diff shop 1 2", "history shop 1"]) {
      assert.match(await shop.skep(`stack ${line} --show-values`), /hostname: .*hidden/i);
      assert.ok(JSON.parse(await shop.skep(`stack ${line} --format json`)));
    }
    await assert.rejects(shop.skep("rollback shop -d"), /earlier variable PW.*restore:shop/s);
    await shop.skep("rollback shop -d --restore-values");
    assert.equal(shop.container()?.hostname, "hunter1");
  });

  it("are copied for the first deploy of another stack", async () => {
    await shop.skep(`deploy ${ann}`);
    await shop.env("set PW=hunter2");
    await shop.skep("env set -p copy WEB_PORT=82");
    const copy = `${ci} -p copy --env-from shop`;
    assert.match(await shop.skep(`deploy ${copy}x`, 1), /shopx has neither variables/);
    await shop.skep(`deploy ${copy} --dry-run`);
    assert.equal(await shop.skep("env ls -q -p copy"), "WEB_PORT");
    await shop.skep(`deploy ${copy}`);
    assert.deepEqual(shop.container("copy_db")?.env, ["PW=hunter2", "ROOT_PW=hunter$0"]);
    await shop.env("set PW=hunter3");
    await isUnchanged(copy);
  });

  it("do not change by bad input", async () => {
    await shop.skep(`deploy ${ann}`);
    const { index } = shop.view;
    const many = (count: number, value: string) =>
      Array.from({ length: count }, (_, at) => `V${at}=${value}`).join(" ");
    for (const [line, exitCode, message] of [
      ["set WEB_PORT=hunter9", 1, /hidden/],
      ["set PW hunter9", 125, /write KEY=VALUE/],
      ["set 9hunter=", 125, /name of a variable/],
      ["set COMPOSE_FILE=a", 125, /chooses the project/],
      [`set ${many(1, "x".repeat(65_537))}`, 125, /64 KiB/],
      [`set ${many(5, "x".repeat(60_000))}`, 125, /256 KiB/],
      [`set ${many(1_001, "")}`, 125, /limit is 1000/],
      ["unset PW NOPE", 1, /no variable NOPE/],
      ["unset PW=hunter9", 125, /without values/],
    ] as const)
      assert.match(await shop.env(line, exitCode), message);
    assert.equal(shop.view.index, index);
  });
});
