import assert from "node:assert/strict";
import { managedVolumeName } from "../../../src/api/syntax/managed-volume.ts";
import { serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { postgresLikeImage, redisLikeImage } from "../../support/images/database-images.ts";
import { registryArgs, serveRandomImage } from "../../support/images/image-hosts.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const deploy = { update_config: { monitor: "1s" }, restart_policy: { delay: "100ms" } };
const quick = "--update-monitor 1s --restart-delay 100ms";
const files = (services: object, volumes: object = {}) => ({
  "compose.yaml": JSON.stringify({ version: "3.9", services, volumes }),
});
const waits = ["sh", "-c", "trap exit TERM; sleep 100000 & wait"];

describe("the data directory of a database", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let registry: string | undefined;
  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const inside = async (service: string, script: string) =>
    (await skep(cluster.first, "service", "exec", service, "sh", "-c", script)).trim();
  const taskOf = async (service: string) => (await cluster.converged(service, 1))[0];

  /** Leaves an image only in a registry. */
  async function published(tag: string): Promise<string> {
    registry ??= await serveRandomImage(cluster.first.host, 1);
    const image = `${registry.replace(/app(:.*)?$/, "")}${tag}`;
    await run(`tag ${tag} ${image}`);
    await run(`push ${image}`);
    for (const daemon of cluster.members) await skep(daemon, "image", "rm", tag);
    await run(`image rm ${image}`);
    return image;
  }

  before(async () => {
    const variant = (tag: string, image = postgresLikeImage(17)) => ({
      ...image,
      tag,
      labels: { tag },
    });
    const images = [
      {},
      redisLikeImage,
      postgresLikeImage(17),
      postgresLikeImage(18),
      variant("remote:18", postgresLikeImage(18)),
      variant("unseen:17"),
      { tag: "wiki:1", cmd: waits, volumes: ["/pages"] },
      { tag: "wiki:2", cmd: waits },
      { ...variant("unprivileged:17"), user: "1234", env: ["PGDATA=/srv/pg"], volumes: [] },
    ];
    cluster = await TestCluster.create({ managers: 1, images, daemonArgs: registryArgs });
  });
  after(async () => await cluster?.destroy());

  it("survives a killed task although its image has no VOLUME", async () => {
    const shop = new DeployProject(
      cluster.first,
      "shop",
      files({ queue: { image: "queue:8", deploy } }),
    );
    assert.match(await shop.skep("deploy"), /database: redis, data directory \/data/);
    await inside("shop_queue", "echo saved > /data/dump.rdb");
    const [container] = await cluster.containersOf("shop_queue");
    process.kill(container?.pid ?? Number.NaN, "SIGKILL");
    await until(
      "a new task",
      60_000,
      async () => (await taskOf("shop_queue"))?.ID !== container?.taskId,
    );
    assert.equal(await inside("shop_queue", "cat /data/dump.rdb"), "saved");
  });

  it("has a minute to be saved, which a restart or a client's defaults do not change", async () => {
    const project = (more = {}) => files({ db: { image: "store:17", deploy, ...more } });
    const slow = new DeployProject(cluster.first, "slow", project());
    const stopTimeout = async () => {
      const [container] = await cluster.containersOf("slow_db");
      return Number(await run(`inspect --format {{.Config.StopTimeout}} ${container?.id}`));
    };
    await slow.skep("deploy");
    assert.equal(await stopTimeout(), 60);
    await run("service restart slow_db");
    const before = await taskOf("slow_db");
    slow.write(project({ stop_grace_period: "10s" }));
    assert.doesNotMatch(await slow.skep("deploy --on-undo refuse"), /by hand/);
    await until("the new period", 30_000, async () => (await stopTimeout()) === 10);
    assert.equal((await taskOf("slow_db"))?.ID, before?.ID);
  });

  it("gets no volume in the plain Redis of Swarm's commands", async () => {
    await run(`service create ${quick} --name cache queue:8`);
    await inside("cache", "echo saved > /data/dump.rdb");
    await run("service update --force cache");
    assert.equal(await inside("cache", "ls /data"), "started");
    assert.doesNotMatch(await run("volume ls --cluster"), /cache/);
  });

  for (const client of ["skep", "docker"] as const)
    it(`survives \`${client} stack deploy\` with a volume above the image's VOLUME`, async () => {
      const volumes = ["data:/var/lib/postgresql"];
      const project = new DeployProject(cluster.first, client, {});
      const ids = new Set<string | undefined>();
      for (const VERSION of ["1", "2"]) {
        project.write(
          files(
            { db: { image: "store:17", environment: { VERSION }, volumes, deploy } },
            { data: {} },
          ),
        );
        const args = [
          "stack",
          "deploy",
          "--detach=false",
          "-c",
          `${project.folder}/compose.yaml`,
          client,
        ];
        const { exitCode, stdout, stderr } = await cluster.first[client](...args);
        assert.equal(exitCode, 0, stderr);
        assert.doesNotMatch(stdout + stderr, /is lost/);
        await until("a new task", 60_000, async () => !ids.has((await taskOf(`${client}_db`))?.ID));
        ids.add((await taskOf(`${client}_db`))?.ID);
        await inside(`${client}_db`, "echo $VERSION >> $PGDATA/rows");
      }
      assert.equal(await inside(`${client}_db`, "cat $PGDATA/rows"), "1\n2");
    });

  it("follows a service outside of stacks through its removal, and into a new mount", async () => {
    const create = `service create ${quick} --name solo store:17`;
    await run(create);
    const hostname = await inside("solo", "echo row > $PGDATA/rows; hostname");
    const name = managedVolumeName("", "solo", "/var/lib/postgresql/data");
    await until("the volume", 60_000, async () =>
      (await run("volume ls --cluster")).includes(name),
    );
    await run("service rm solo");
    await run(create);
    assert.equal(await inside("solo", "cat $PGDATA/rows; hostname"), `row\n${hostname}`);
    await run("service update --mount-add src=named,dst=/var/lib/postgresql/data solo");
    assert.equal(await inside("solo", "cat $PGDATA/rows"), "row");
  });

  it("and its time to stop are the running task's once a label makes it a database", async () => {
    await run(`service create ${quick} --name declared wiki:1`);
    await inside("declared", "echo page > /pages/one");
    const [container] = await cluster.containersOf("declared");
    await run("service update --label-add skep.database=true declared");
    await until("a minute to stop", 30_000, async () =>
      /60/.test(await run(`inspect --format {{.Config.StopTimeout}} ${container?.id}`)),
    );
    assert.equal((await taskOf("declared"))?.ID, container?.taskId);
    await run("service restart declared");
    assert.equal(await inside("declared", "cat /pages/one"), "page");
  });

  it("stays mounted when the service stops counting as a database", async () => {
    await run(`service create ${quick} --name relabelled store:17`);
    await inside("relabelled", "echo row > $PGDATA/rows");
    await run("service update --label-add skep.database=false relabelled");
    for (const round of [1, 2]) await run(`service update --env-add A=${round} relabelled`);
    assert.equal(await inside("relabelled", "cat $PGDATA/rows"), "row");
  });

  it("stays mounted when Redis loses the mount that made it persistent", async () => {
    await run(`service create ${quick} --name logging --mount src=log,dst=/log queue:8`);
    await inside("logging", "echo saved > /data/dump.rdb");
    await run("service update --mount-rm /log logging");
    assert.equal(await inside("logging", "cat /data/dump.rdb"), "saved");
  });

  it("needs an answer before an image or a moved mount leaves it, also behind a start script", async () => {
    const mount = "src=scripted,dst=/var/lib/postgresql";
    const create = `service create ${quick} --name scripted --label skep.database=true --mount ${mount}/data store:17`;
    await skep(cluster.first, ...create.split(" "), "sh", "-c", ". /postgres");
    await inside("scripted", "echo row > $PGDATA/rows");
    const refusal = async (flags: string) =>
      (await cluster.first.skep(...`service update ${flags} scripted`.split(" "))).stderr;
    assert.match(
      await refusal("--image store:18"),
      /look for its data in \S+18.docker.*earlier image.*data:scripted/s,
    );
    assert.match(
      await refusal(`--mount-rm /var/lib/postgresql/data --mount-add ${mount}`),
      /data:scripted/,
    );
    assert.equal(await inside("scripted", "cat $PGDATA/rows"), "row");
  });

  it("belongs to a server that is not root, although the image lacks the folder", async () => {
    await run(`service create ${quick} --name own unprivileged:17`);
    assert.equal(await inside("own", "stat -c %u $PGDATA/started"), "1234");
  });

  it("needs an answer if a mount misses it, also while only a registry has the image", async () => {
    const mount = "--mount src=missed,dst=/var/lib/postgresql/data";
    for (const image of ["store:18", await published("remote:18")]) {
      const refused = await cluster.first.docker(
        ...`service create -d --name missed ${mount} ${image}`.split(" "),
      );
      assert.match(
        refused.stderr,
        /stores its data in \S+18.docker.*mount it at \/var\/lib\/postgresql\b.*data:missed/s,
      );
    }
    await run(`service create ${quick} --name missed ${mount} --accept data:missed store:18`);
    await inside("missed", "echo row > $PGDATA/rows");
    await run("service update --env-add A=1 missed");
    assert.equal(await inside("missed", "cat $PGDATA/rows"), "row");
  });

  it("persists although only the node has inspected the image", async () => {
    await run(
      `service create ${quick} --no-resolve-image --name late ${await published("unseen:17")}`,
    );
    await inside("late", "echo row > $PGDATA/rows");
    await until(
      "the classification",
      60_000,
      async () => (await serviceOf(cluster.first, "late")).Database?.IsDatabase,
    );
    await run("service update --force late");
    assert.equal(await inside("late", "cat $PGDATA/rows"), "row");
  });

  it("is like any VOLUME kept if a new image that nobody could inspect has dropped it", async () => {
    const wiki = new DeployProject(
      cluster.first,
      "wiki",
      files({ app: { image: "wiki:1", deploy } }),
    );
    await wiki.skep("deploy");
    await inside("wiki_app", "echo text > /pages/home");
    await until("the volume", 60_000, async () =>
      /wiki_app-pages/.test(await run("volume ls --cluster --filter policy=follow")),
    );
    wiki.write(files({ app: { image: await published("wiki:2"), deploy } }));
    await wiki.skep("deploy --resolve-image never");
    assert.equal(await inside("wiki_app", "cat /pages/home"), "text");
  });

  it("is not guessed from the name of a project's build", async () => {
    const built = { build: ".", volumes: ["data:/data"], deploy };
    const services = {
      "kafka-consumer": built,
      consulting: built,
      redis: { ...built, image: "acme/redis" },
    };
    const app = new DeployProject(cluster.first, "app", {
      ...files(services, { data: {} }),
      Dockerfile: `FROM skep-test\nCMD ${JSON.stringify(waits)}\n`,
    });
    assert.doesNotMatch(await app.skep("deploy"), /database/);
    for (const key of Object.keys(services)) {
      await run(`service scale app_${key}=2`);
      await cluster.converged(`app_${key}`, 2);
    }
  });
});
