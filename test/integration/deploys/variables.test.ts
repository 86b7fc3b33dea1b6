import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

const compose = `
services:
  web:
    build: .
    command: ["\${PROGRAM:-sh}", -c, "trap exit TERM; sleep 1000 & wait"]
    environment: { URL: "db://web:\${PW:-changeme}@db" }
    env_file: web.env
    volumes: ["./page:/page:ro"]
    deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s } }
`;

describe("the variables of a stack that 0.4.0 has deployed", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  const inside = () => shop.skep("service exec shop_web env");

  before(async () => {
    const build = await releasedBuild("0.4.0");
    cluster = await TestCluster.create({ managers: 1, spares: 1, images: [{}], build });
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      Dockerfile: "FROM skep-test\nENV BUILT=1",
      ".dockerignore": "*.env",
      ".env": "PW=hunter1",
      "web.env": "SIGNUPS=on",
      page: "page",
    });
    await skep(cluster.first, "deploy", "-f", join(shop.folder, "compose.yaml"));
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  it("stay for a checkout without the env files", async () => {
    for (const name of [".env", "web.env"]) rmSync(join(shop.folder, name));
    assert.match(await shop.skep("deploy"), /Kept the stack's \.env.*web\.env.*No changes/s);
  });

  it("change without the folder and without a build", async () => {
    const output = await skep(cluster.first, "env", "set", "-p", "shop", "PW=hunter2");
    assert.doesNotMatch(output, /hunter|Step/);
    assert.match(await inside(), /^URL=db:\/\/web:hunter2@db$/m);
    assert.match(await shop.skep("deploy"), /No changes/);
  });

  it("stay as they were if the release fails, which shows the value nowhere", async () => {
    const output = await shop.skep("env set PROGRAM=hunter3", 1);
    assert.match(output, /failed: .*\(hidden\)/);
    const texts = [output, readFileSync(cluster.first.logFile, "utf8")];
    for (const line of [
      "stack history shop 3",
      "service ps --no-trunc web",
      "service failures web",
    ])
      texts.push(await shop.skep(line));
    assert.deepEqual(texts.join("\n").match(/.*hunter.*/g), null);
    assert.equal(await shop.skep("env ls -q"), "PW\nSIGNUPS\n");
  });

  it("return from the repository after a total loss", async () => {
    const spare = must(cluster.spares[0], "the spare");
    const repository = join(spare.host.stateDir, "repository");
    await shop.skep("secret create restic page");
    await shop.skep(`swarm repository set ${repository} --password-secret restic`);
    await shop.skep("swarm repository backup");
    await cluster.first.host.die();
    await skep(
      spare,
      "swarm",
      "restore",
      `--repository=${repository}`,
      `--password-file=${shop.folder}/page`,
      "--remove-old-nodes",
    );
    const { body } = await spare.api("GET", "/stacks/shop/variables/values");
    assert.match(JSON.stringify(body), /"Stored":\{"PW":"hunter2"\}.*SIGNUPS/);
  });
});

describe("the variables that 0.5.0 has stored", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let shop: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [{}],
      build: await releasedBuild("0.5.0"),
    });
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      Dockerfile: "FROM skep-test",
      ".dockerignore": "*.env",
      ".env": "PW=hunter1\nUNUSED=1",
      "web.env": "SIGNUPS=on",
      page: "page",
    });
    for (const line of ["env import .env", "env set PROGRAM=sh", "deploy", "env set SIGNUPS=off"])
      await shop.skep(line);
    await upgradeStopped(cluster);
  });
  after(async () => await cluster?.destroy());

  it("give the same specs after the upgrade, and after another import", async () => {
    assert.match((await shop.run("env import .env --dry-run")).stdout, /as its file/);
    assert.match(await shop.skep("deploy"), /No changes/);
    assert.match(await shop.skep("env import .env"), /No service changes/);
    assert.match(await shop.skep("deploy"), /No changes/);
  });

  it("stay at a rollback to a release of 0.5.0", async () => {
    shop.write({ "new.env": "PW=hunter2" });
    await shop.skep("env import new.env --as .env");
    await shop.skep("rollback --to 1 --keep-variables");
    assert.match(await shop.skep("service exec shop_web env"), /web:hunter2@/);
  });
});

describe("an import that refers to an unused variable of the checkout", function () {
  this.timeout(400_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  it("takes effect at the next deploy, with that variable's value", async () => {
    const shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      Dockerfile: "FROM skep-test",
      ".env": "PW=hunter1\nNEXT=hunter2",
      "web.env": "SIGNUPS=on",
      "new.env": `PW=\${NEXT:-changeme}`,
      page: "page",
    });
    await shop.skep("deploy");
    const { body } = await cluster.first.api("GET", "/stacks/shop/variables/values");
    assert.doesNotMatch(JSON.stringify(body), /hunter2/);
    assert.match(await shop.skep("env import new.env --as .env"), /needs NEXT from a checkout/);
    assert.match(await shop.skep("service exec shop_web env"), /web:hunter1@db/);
    await shop.skep("deploy");
    assert.match(await shop.skep("service exec shop_web env"), /web:hunter2@db/);
  });
});
