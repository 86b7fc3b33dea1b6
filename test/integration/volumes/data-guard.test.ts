import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";

describe("a change that would put a service on other data", function () {
  this.timeout(240_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
  });
  after(async () => await cluster?.destroy());

  /** The service writes the name of its first source into its mount, so `origin` tells whose data it has. */
  function write(project: DeployProject, source: string, { name = "db", labels = {} } = {}): void {
    const service = {
      image: scriptImage.tag,
      command: [
        "sh",
        "-c",
        `[ -e /data/origin ] || echo ${source} > /data/origin; exec sleep 9999`,
      ],
      stop_signal: "SIGKILL",
      volumes: [`${source}:/data`],
      deploy: {
        labels: { "skep.database": String(name !== "app"), ...labels },
        update_config: { monitor: "1s" },
      },
    };
    const volumes = source.startsWith("/") ? {} : { [source]: {} };
    project.write({ "compose.yaml": JSON.stringify({ services: { [name]: service }, volumes }) });
  }
  const origin = async ({ stack, daemon }: DeployProject, name = "db") =>
    (await daemon.skep("service", "exec", `${stack}_${name}`, "cat", "/data/origin")).stdout.trim();
  const untilReported = (project: DeployProject, volume: string) =>
    until(`files in ${volume}`, 60_000, async () =>
      /"Size":[1-9]/.test(
        JSON.stringify((await project.daemon.api("GET", `/swarm/volumes/${volume}`)).body),
      ),
    );

  it("is refused in a script until an answer names it, but a rollback is not", async () => {
    const project = new DeployProject(cluster.first, "shop", {});
    write(project, "one");
    await project.skep(deploy);
    await untilReported(project, "shop_one");
    write(project, "two");
    for (const line of [
      deploy,
      `${deploy} --accept data:web`,
      "stack deploy --resolve-image never -c compose.yaml shop",
      "service update --mount-add src=shop_two,dst=/data shop_db",
    ])
      assert.match(
        await project.skep(line, 1),
        /empty volume shop_two .* in volume shop_one.*--accept data:db/s,
      );
    assert.equal(await origin(project), "one");
    assert.match(await project.skep(`${deploy} --accept data:db`), /left behind in shop_one/);
    assert.equal(await origin(project), "two");
    await untilReported(project, "shop_two");
    await project.skep("rollback");
    assert.equal(await origin(project), "one");
  });

  it("needs no answer for a copy of the data, or for --mount-rm", async () => {
    const project = new DeployProject(cluster.first, "shop", {});
    await project.skep("volume create shop_three");
    await project.skep("volume cp shop_one:/ shop_three:/");
    write(project, "three");
    await project.skep(deploy);
    assert.equal(await origin(project), "one");
    await project.skep("service update -d --mount-rm /data shop_db");
  });

  it("is refused to Docker's client only for a database, until a label answers", async () => {
    const project = new DeployProject(cluster.first, "blog", {});
    const byDocker = () =>
      cluster.first.docker(
        "stack",
        "deploy",
        "--resolve-image=never",
        "--prune",
        `-c${project.folder}/compose.yaml`,
        "blog",
      );
    write(project, "one");
    await byDocker();
    await untilReported(project, "blog_one");
    write(project, "two");
    const { exitCode, stderr } = await byDocker();
    assert.equal(exitCode, 1);
    assert.match(stderr, /in volume blog_one.*skep.accept=data:db/s);
    for (const [source, given] of [
      ["two", { labels: { "skep.accept": "data:db" } }],
      ["one", { name: "app" }],
      ["three", { name: "app" }],
    ] as const) {
      write(project, source, given);
      assert.equal((await byDocker()).exitCode, 0, source);
    }
  });

  it("is not accepted by an answer that was deployed before the stack's removal", async () => {
    const project = new DeployProject(cluster.first, "forum", {});
    const labels = { "skep.accept": "data:db" };
    write(project, "one", { labels });
    await project.skep(deploy);
    await untilReported(project, "forum_one");
    await project.skep("stack rm forum");
    write(project, "two", { labels });
    assert.match(await project.skep(deploy, 1), /the answer data:db was deployed before/);
  });

  it("is refused for another folder of the host, but not for a link to the same one", async () => {
    const project = new DeployProject(cluster.first, "wiki", {});
    const [rows = "", link = "", other = ""] = ["rows", "link", "other"].map((name) =>
      join(cluster.first.host.stateDir, name),
    );
    for (const folder of [rows, other]) mkdirSync(folder);
    symlinkSync(rows, link);
    write(project, rows);
    await project.skep(deploy);
    write(project, other);
    assert.match(await project.skep(deploy, 1), /its data is in folder \S+rows/);
    write(project, link);
    await project.skep(deploy);
    assert.equal(await origin(project), rows);
  });
});
