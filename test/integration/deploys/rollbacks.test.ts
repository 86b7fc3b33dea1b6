import assert from "node:assert/strict";
import { runCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { tasksOfVersion, versionedImage } from "../../support/cluster/versions.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const quick = {
  update_config: { monitor: "3s" },
  rollback_config: { monitor: "3s" },
  restart_policy: { delay: "1s" },
};
const server = (VERSION: string, more: object = {}) => ({
  image: "skep-versioned",
  environment: { VERSION, LEVEL: `\${LEVEL:-info}` },
  deploy: quick,
  ...more,
});
const redisImage = (version: number) => ({
  ...versionedImage,
  tag: `redis:${version}`,
  env: ["PATH=/bin", `VERSION=${version}`],
});

describe("a stack in an incident", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [versionedImage, redisImage(1), redisImage(2)],
    });
  });
  after(async () => await cluster?.destroy());

  function deploy(project: DeployProject, compose: object, exitCode = 0): Promise<string> {
    project.write({ "compose.yaml": JSON.stringify(compose) });
    return project.skep("deploy --resolve-image never", exitCode);
  }
  const replicasAt = async (service: string, version: string) =>
    (await tasksOfVersion(cluster.first, service, version)).length;

  it("keeps serving with converted data when a migration fails, or a downgrade", async () => {
    const project = new DeployProject(cluster.first, "data", {});
    const healthy = { condition: "service_healthy" };
    const compose = (version: string, migration: string) => ({
      services: {
        db: {
          image: `redis:${version}`,
          volumes: ["db:/data"],
          healthcheck: { test: "test -f /data/format" },
          deploy: quick,
        },
        app: server(version, { volumes: ["app:/data"] }),
        migrate: {
          image: "skep-versioned",
          command: [migration],
          depends_on: { db: healthy, app: healthy },
          deploy: { mode: "replicated-job", restart_policy: { condition: "none" } },
        },
      },
      volumes: { db: {}, app: {} },
    });
    await deploy(project, compose("1", "true"));
    const output = await deploy(project, compose("2", "false"), 1);
    assert.match(output, /database data_db keeps the image redis:2/);
    assert.match(output, /service data_app keeps its new version/);
    assert.equal(await replicasAt("data_app", "2"), 1);
    assert.match(await project.skep("rollback --to 1 --dry-run", 2), /keeps the image redis:2/);
    await project.skep("rollback --to 1 --allow-downgrade", 1);
    for (const service of ["db", "app"])
      assert.match(await project.skep(`service exec data_${service} env`), /^VERSION=2$/m);
  });

  it("keeps a stored value, and asks before it undoes a release that changed nothing else", async () => {
    const project = new DeployProject(cluster.first, "values", {});
    const level = async () =>
      /^LEVEL=(.*)$/m.exec(await project.skep("service exec values_web env"))?.[1];
    for (const version of ["1", "2"]) await deploy(project, { services: { web: server(version) } });
    await project.skep("env set LEVEL=debug");
    assert.match(
      await project.skep("rollback", 1),
      /changed only values.*--accept restore:values/s,
    );
    assert.match(await project.skep("rollback --keep-variables"), /release 2 would change nothing/);
    assert.deepEqual([await replicasAt("values_web", "1"), await level()], [1, "debug"]);
    await project.skep("env set LEVEL=warn");
    await project.skep("rollback --accept restore:values");
    assert.match(await deploy(project, { services: { web: server("1") } }), /No changes/);
    assert.equal(await level(), "debug");
  });

  it("keeps a rotated secret, and refuses to undo a scaling until it is kept", async () => {
    const project = new DeployProject(cluster.first, "guard", {
      key: "leaked",
      rotated: "rotated",
    });
    const key = () => project.skep("service exec guard_web cat /run/secrets/key");
    for (const version of ["1", "2", "3"])
      await deploy(project, {
        "x-skep-on-undo": "refuse",
        services: { web: server(version, { secrets: ["key"] }) },
        secrets: { key: { file: "key" } },
      });
    await project.skep("secret update guard_key rotated");
    assert.match(await project.skep("service rollback guard_web", 1), /restore:guard_web/);
    await project.skep("service scale guard_web=2");
    assert.match(await project.skep("rollback", 1), /deploy\.replicas.*nothing was rolled back/s);

    const line = `echo keep | script -qec "${binaries.skep} -H unix://${cluster.first.socket} rollback guard" /dev/null`;
    const { stdout } = await runCommand("sh", ["-c", line], { timeoutMs: 120_000 });
    assert.match(stdout, /Keep these changes.*is serving/s);
    assert.equal(await replicasAt("guard_web", "2"), 2);
    assert.match(await key(), /rotated/);
    assert.match(await project.skep("deploy --resolve-image never", 1), /deploy\.replicas/);

    assert.match(
      await project.skep("rollback --on-undo warn"),
      /by hand.*deploy\.replicas.*keeps today's secret guard_key/s,
    );
    assert.equal(await replicasAt("guard_web", "1"), 1);
    assert.match(await key(), /rotated/);
  });

  it("keeps the key that a laptop has rotated in its private file, also in CI's next deploy", async () => {
    const compose = (version: string) => ({
      services: { web: server(version, { labels: { url: `db://\${KEY}@db` } }) },
    });
    const laptop = new DeployProject(cluster.first, "keys", { ".env": "KEY=leaked" });
    await deploy(laptop, compose("1"));
    laptop.write({ ".env": "KEY=rotated" });
    await deploy(laptop, compose("2"));
    await laptop.skep("rollback");
    assert.equal(await replicasAt("keys_web", "1"), 1);
    await deploy(new DeployProject(cluster.first, "keys", {}), compose("3"));
    const [{ Spec, PreviousSpec }] = JSON.parse(await laptop.skep("service inspect keys_web"));
    for (const { TaskTemplate } of [Spec, PreviousSpec])
      assert.equal(TaskTemplate.ContainerSpec.Labels.url, "db://rotated@db");
  });

  it("copies the assets again when the earlier version is deployed after a rollback", async () => {
    const project = new DeployProject(cluster.first, "site", {});
    const volumes = ["assets:/assets"];
    const compose = (version: string) => ({
      services: {
        assets: {
          image: "skep-versioned",
          command: ["sh", "-c", `echo ${version} >/assets/version`],
          volumes,
          restart: "no",
        },
        web: server(version, {
          volumes,
          depends_on: { assets: { condition: "service_completed_successfully" } },
        }),
      },
      volumes: { assets: {} },
    });
    for (const version of ["1", "2"]) await deploy(project, compose(version));
    await project.skep("rollback");
    assert.match(await deploy(project, compose("1")), /site_assets last ran as another version/);
    assert.match(await project.skep("service exec site_web cat /assets/version"), /^1$/m);
    assert.match(await deploy(project, compose("1")), /No changes/);
  });
});
