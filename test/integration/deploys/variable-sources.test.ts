import assert from "node:assert/strict";
import { runCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";

const idle = `image: skep-test, command: [sh, -c, "trap exit TERM; sleep 1000 & wait"], deploy: { update_config: { monitor: 100ms } }`;
const inCi = { CI: "true" };

function compose(stack: string, migration?: string): string {
  const job = `migrate: { image: skep-test, command: [echo, "${migration}"], env_file: .env, deploy: { mode: replicated-job } }`;
  const waits = migration
    ? ", depends_on: { migrate: { condition: service_completed_successfully } }"
    : "";
  return `name: ${stack}
x-skep-on-undo: refuse-all
services:
  web: { ${idle}, env_file: [defaults.env, .env]${waits} }
  ${migration ? job : ""}
`;
}

describe("the sources of variables", function () {
  this.timeout(600_000);
  let cluster: TestCluster;

  async function clone(
    folder: string,
    composeText: string,
    dotenv?: string,
  ): Promise<DeployProject> {
    const files = {
      "compose.yaml": composeText,
      "defaults.env": "LEVEL=info\n",
      ".gitignore": ".env\n",
    };
    const project = new DeployProject(cluster.first, folder, {
      ...files,
      ...(dotenv && { ".env": dotenv }),
    });
    await runCommand("sh", ["-ec", "git init -q; git add -A"], { cwd: project.folder });
    return project;
  }
  const environmentOf = async (project: DeployProject) =>
    (await project.skep("service exec web env"))
      .match(/^(DB|DEBUG|SKIP_LOGIN|SIGNUPS)=.*/gm)
      ?.sort();
  const sourcesOf = (project: DeployProject) =>
    project.skep("env ls --format {{.Name}}={{.Source}}");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  it("stop a development .env that adds to the imported one, and show it once it is accepted", async () => {
    const owner = await clone("owner", compose("hotfix"), "DB=live\n");
    await owner.skep("env import .env");
    await (await clone("run1", compose("hotfix"))).skep("deploy", 0, inCi);
    const laptop = await clone("laptop", compose("hotfix"), "DB=dev\nDEBUG=1\nSKIP_LOGIN=1\n");
    assert.match(
      await laptop.skep("deploy", 1, { CI: "" }),
      /changes DEBUG, SKIP_LOGIN with this checkout's private \.env/,
    );
    assert.deepEqual(await environmentOf(owner), ["DB=live"]);

    await laptop.skep("deploy --accept values:.env", 0, { CI: "" });
    assert.match(
      await (await clone("run2", compose("hotfix"))).skep("deploy", 0, inCi),
      /No changes/,
    );
    assert.match(
      await sourcesOf(owner),
      /^DB=the stored \.env\nDEBUG=the stored \.env\nLEVEL=defaults\.env in Git\nSKIP_LOGIN=the stored \.env\n$/,
    );
    await owner.skep("env unset DEBUG SKIP_LOGIN");
    assert.deepEqual(await environmentOf(owner), ["DB=live"]);
  });

  it("change after a rollback without running the older migration", async () => {
    const app = await clone("migrated", compose("migrated", "schema 1"), "DB=live\n");
    const lastRun = async () =>
      (await app.tasks())
        .filter(({ Spec }) => Spec.ContainerSpec?.Args?.[0] === "echo")
        .sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt))[0];
    await app.skep("deploy");
    app.write({ "compose.yaml": compose("migrated", "schema 2") });
    await app.skep("deploy");
    const secondMigration = (await lastRun())?.ID;
    await app.skep("rollback");
    for (const value of ["off", "few"])
      assert.match(
        await app.skep(`env set SIGNUPS=${value}`),
        /migrated_migrate last ran as another version/,
      );
    assert.deepEqual(await environmentOf(app), ["DB=live", "SIGNUPS=few"]);
    assert.equal((await lastRun())?.ID, secondMigration);

    // The job runs if the command replaces all that the rollback has changed.
    await app.skep("deploy");
    await app.skep("env set SIGNUPS=on");
    await app.skep("rollback --restore-values");
    await app.skep("env set SIGNUPS=all");
    assert.ok((await lastRun())?.Spec.ContainerSpec?.Env?.includes("SIGNUPS=all"));
  });

  it("do not repeat a migration whose older script is in a mounted folder", async () => {
    const script = `{ image: skep-test, command: [sh, /sql/up.sh], volumes: ["./sql:/sql:ro"], env_file: .env, restart: "no" }`;
    const app = await clone("scripts", `${compose("scripts")}  migrate: ${script}\n`, "DB=live\n");
    app.write({ "sql/up.sh": "echo schema 1" });
    await app.skep("deploy");
    app.write({ "sql/up.sh": "echo schema 2" });
    await app.skep("deploy");
    await app.skep("rollback");
    assert.match(
      await app.skep("env set SIGNUPS=off"),
      /scripts_migrate last ran as another version/,
    );
    app.write({ "sql/up.sh": "echo schema 3; exit 1" });
    await app.skep("deploy", 1);
    assert.match(
      await app.skep("env set SIGNUPS=few"),
      /scripts_migrate last ran as another version/,
    );
  });

  it("are still checked by a migration that has rejected an earlier value", async () => {
    const check = `{ image: skep-test, command: [sh, -c, "test $$DB != bad"], env_file: .env, deploy: { mode: replicated-job, restart_policy: { condition: none } } }`;
    const app = await clone("checked", `${compose("checked")}  migrate: ${check}\n`, "DB=live\n");
    await app.skep("deploy");
    await app.skep("env set DB=bad", 1);
    assert.doesNotMatch(await app.skep("env set SIGNUPS=off"), /another version/);
    await app.skep("env set DB=bad", 1);
    assert.deepEqual(await environmentOf(app), ["DB=live", "SIGNUPS=off"]);
  });

  it("keep a key that `env set` has replaced against CI's shell", async () => {
    const text = `name: leaked\nservices: { web: { ${idle}, environment: [DB] } }`;
    const ci = await clone("leaked", text);
    await ci.skep("deploy", 0, { ...inCi, DB: "leaked" });
    await ci.skep("env set DB=fresh");
    assert.match(await ci.skep("deploy", 0, { ...inCi, DB: "leaked" }), /Kept DB .*No changes/s);
    assert.deepEqual(await environmentOf(ci), ["DB=fresh"]);
  });

  it("keep a key that a laptop has rotated through a rollback and CI's next deploy", async () => {
    const version = (name: string) =>
      compose("rotated").replace("image:", `hostname: ${name}, image:`);
    const laptop = await clone("rotator", version("one"), "DB=leaked\n");
    await laptop.skep("deploy", 0, { CI: "" });
    laptop.write({ "compose.yaml": version("two"), ".env": "DB=fresh\n" });
    assert.doesNotMatch(await laptop.skep("deploy --show-values", 0, { CI: "" }), /leaked|fresh/);
    await laptop.skep("rollback --keep-variables");
    assert.deepEqual(await environmentOf(laptop), ["DB=fresh"]);
    await (await clone("fixer", version("three"))).skep("deploy", 0, inCi);
    assert.deepEqual(await environmentOf(laptop), ["DB=fresh"]);
  });

  it("stay in place when the store is cleared and no deploy had the file", async () => {
    const owner = await clone("importer", compose("imported"), "DB=live\n");
    await owner.skep("env import .env");
    await (await clone("run3", compose("imported"))).skep("deploy", 0, inCi);
    assert.match(await owner.skep("env unset --all"), /nothing else supplies the values of \.env/);
    await owner.skep("env set --no-deploy SIGNUPS=off");
    const ci = await clone("run5", compose("imported"));
    assert.match(await ci.skep("deploy", 1, inCi), /has no values for \.env/);
    assert.deepEqual(await environmentOf(owner), ["DB=live"]);
  });

  for (const isImported of [true, false])
    it(`need no question or restart after ${previousRelease}, ${isImported ? "with" : "without"} an import`, async () => {
      await cluster.destroy();
      const build = await releasedBuild(previousRelease);
      cluster = await TestCluster.create({ managers: 1, images: [{}], build });
      const composeText = compose("older", "schema 1").replace("refuse-all", "refuse");
      const owner = await clone("older", composeText, "DB=live\nSIGNUPS=on\n");
      if (isImported) await owner.skep("env import .env");
      if (isImported) owner.write({ ".env": "DB=dev\nDEBUG=0\n" });
      await owner.skep("deploy", 0, { CI: "" });
      await owner.skep("env set SIGNUPS=off");
      await upgradeStopped(cluster);
      const ci = await clone("run4", composeText);
      for (const project of [ci, owner, ci]) {
        const output = await project.skep("deploy", 0, project === ci ? inCi : { CI: "" });
        assert.match(output, /No changes/);
        assert.doesNotMatch(output, /WARNING/);
      }
    });
});
