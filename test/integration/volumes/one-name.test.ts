import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { operator } from "../../support/cluster/operator.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  docker,
  failed,
  nodeIdOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";
import { markingService, untilSeen } from "../../support/volumes/marking-services.ts";

const wouldSplit = /so each node would have its own data under that name/;
const onePerNode = { replicas: 2, placement: { max_replicas_per_node: 1 } };
const on = (host: string) => ({ placement: { constraints: [`node.hostname==${host}`] } });

describe("one volume name", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let project: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] });
    project = new DeployProject(cluster.first, "shop", {});
  });
  after(async () => await cluster?.destroy());

  const run = (line: string, exitCode = 0, client: "skep" | "docker" = "skep") =>
    operator(cluster.first, client, "").command(line, [exitCode]);
  const create = (name: string, flags: string) =>
    `service create -d --name ${name} --no-resolve-image --stop-signal SIGKILL ${flags} ${scriptImage.tag} sleep 9999`;

  function write(services: Record<string, object>, data: object = {}): void {
    const marking = Object.entries(services).map(([name, deploy]) => [
      name,
      markingService(name, "data", deploy),
    ]);
    const file = { version: "3.8", services: Object.fromEntries(marking), volumes: { data } };
    project.write({ "compose.yaml": JSON.stringify(file) });
  }

  const commands = {
    "skep deploy": (stack: string, exitCode = 0) =>
      project.skep(`deploy --resolve-image never -p ${stack}`, exitCode),
    "skep stack deploy": (stack: string, exitCode = 0) =>
      project.skep(`stack deploy -c compose.yaml --resolve-image never ${stack}`, exitCode),
    "docker stack deploy": (stack: string, exitCode = 0) =>
      run(
        `stack deploy -c ${project.folder}/compose.yaml --resolve-image never ${stack}`,
        exitCode,
        "docker",
      ),
  };

  for (const [at, [command, deploy]] of Object.entries(commands).entries()) {
    it(`is one set of data for the replicas of ${command}`, async () => {
      write({ web: { replicas: 2 } });
      await deploy(`shared${at}`);
      await untilSeen(cluster, `shared${at}_web`, ["web1 web2", "web1 web2"]);
      assert.match(await run("volume ls --cluster"), new RegExp(`shared${at}_data .*follow`));
      await run(`stack rm shared${at}`);
    });

    it(`is split by ${command} only if the file asks for that`, async () => {
      const stack = `apart${at}`;
      write({ web: onePerNode });
      assert.match(await deploy(stack, 1), wouldSplit);
      assert.doesNotMatch(await run("service ls"), /apart/);
      const asking = [{ name: `${stack}_data-{{.Task.Slot}}` }, { labels: ["skep.volume=cache"] }];
      write({ web: onePerNode }, asking[at % 2]);
      await deploy(stack);
      await untilSeen(cluster, `${stack}_web`, ["web1", "web2"]);
      await run(`stack rm ${stack}`);
    });

    it(`is shared by the services of ${command}, or refused`, async () => {
      const stack = `pair${at}`;
      write({ a: on("h1"), b: on("h2") });
      assert.match(await deploy(`parted${at}`, 1), /cannot share volume parted\d_data with/);
      write({ a: {}, b: on("h2") });
      await deploy(stack);
      for (const name of ["a", "b"]) await untilSeen(cluster, `${stack}_${name}`, ["a1 b1"]);
      await run(`stack rm ${stack}`);
    });
  }

  it("is listed by `stack rm` for a slot that was scaled down", async () => {
    write({ web: onePerNode }, { name: "slots_data-{{.Task.Slot}}" });
    await commands["skep stack deploy"]("slots");
    await untilSeen(cluster, "slots_web", ["web1", "web2"]);
    await run("service scale slots_web=1");
    assert.match(await run("stack rm slots"), /volume rm --cluster slots_data-1 slots_data-2$/m);
  });

  it("is checked before `skep stack deploy` writes its first service", async () => {
    write({ a: {}, web: onePerNode });
    assert.match(
      await commands["skep stack deploy"]("whole", 1),
      /own data.*nothing was deployed/s,
    );
    assert.doesNotMatch(await run("service ls"), /whole/);
  });

  for (const client of ["skep", "docker"] as const) {
    it(`is not split by the service commands of ${client}`, async () => {
      const mount = `--mount src=${client},dst=/data`;
      const hostPort = "mode=host,published=8080,target=80";
      const refuses = async (line: string) => assert.match(await run(line, 1, client), wouldSplit);
      await refuses(create(client, `${mount} --replicas 2 --network host`));
      await run(create(client, `${mount} -p ${hostPort}`), 0, client);
      await refuses(`service scale -d ${client}=2`);
      await run(`service update -d --publish-rm ${hostPort} --replicas 2 ${client}`, 0, client);
      await refuses(`service update -d --replicas-max-per-node 1 ${client}`);
      const tasks = await cluster.converged(client, 2, { timeoutMs: 60_000 });
      assert.equal(new Set(tasks.map(({ NodeID }) => NodeID)).size, 1);
      await run(`service rm ${client}`);
    });
  }

  it("leaves a replica pending if the volume's node has no room for it", async () => {
    const cpus = Number(await run("info --format {{.NCPU}}")) * 0.6;
    await run(create("big", `--mount src=big,dst=/data --replicas 2 --reserve-cpu ${cpus}`));
    await until("the reason", 30_000, async () =>
      (await tasksOf(cluster.first, "big")).some(({ Status }) =>
        /volume big is on node h\d: .*insufficient CPUs/.test(Status.Err ?? ""),
      ),
    );
    await run("service rm big");
  });

  it("gives a container no empty namesake after a move, until it is created on purpose", async () => {
    write({ db: {} });
    await commands["skep deploy"]("moved");
    await untilSeen(cluster, "moved_db", ["db1"]);
    const former = must((await cluster.containersOf("moved_db"))[0], "the task").daemon;
    const home = must(
      cluster.members.find((member) => member !== former),
      "the other node",
    );
    await run(`volume move moved_data ${await nodeIdOf(home)}`);
    const list = ["run", "--rm", "-v", "moved_data:/data", scriptImage.tag, "ls", "/data"];
    const refusal = failed("the container", await former.docker(...list));
    assert.match(refusal, /on node h\d, so this container would get an empty volume/);
    assert.equal((await docker(home, ...list)).trim(), "db1");
    await skep(former, "volume", "create", "moved_data");
    const { exitCode, stdout, stderr } = await former.docker(...list);
    assert.deepEqual([exitCode, stdout], [0, ""]);
    assert.match(stderr, /gets another volume of that name/);
  });

  it("does not stay on a device that a stack has dropped while it was removed", async () => {
    const deploy = commands["skep stack deploy"];
    write({ db: on("h1") }, { driver_opts: { type: "none", o: "bind", device: project.folder } });
    await deploy("device");
    await cluster.converged("device_db", 1, { timeoutMs: 60_000 });
    await until("the report", 30_000, async () =>
      /device_data/.test(await run("volume ls --cluster")),
    );
    await run("stack rm device");
    write({ db: on("h1") });
    assert.match(await deploy("device", 1), /would be left behind.*declare it as external/s);
    write({ db: on("h1") }, { external: true, name: "device_data" });
    await deploy("device");
    await untilSeen(cluster, "device_db", ["compose.yaml db1"]);
  });
});
