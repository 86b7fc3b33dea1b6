import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFileSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DistributionJson } from "../../../src/api/wire/image.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import {
  docker,
  getJson,
  nodeIdOf,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import {
  limitRate,
  loadRandomImage,
  registryArgs,
  sentBytes,
  serveRandomImage,
} from "../../support/images/image-hosts.ts";
import { testImageLayer } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const megabyte = 1e6;
const timeoutMs = 90_000;

describe("images that travel between nodes", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let maker: TestDaemon;
  let reader: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, daemonArgs: registryArgs });
    manager = cluster.first;
    maker = must(cluster.workers[0], "a worker");
    reader = must(cluster.workers[1], "a worker");
    await cluster.heartbeatEvery("30s");
    for (const worker of cluster.workers) {
      await skep(
        manager,
        "node",
        "update",
        "--label-add=skep.image-tags=trust",
        await nodeIdOf(worker),
      );
    }
  });
  after(() => cluster?.destroy());

  const idOf = async (daemon: TestDaemon, name: string): Promise<string> =>
    (await getJson<{ Id: string }>(daemon, `/images/${name}/json`)).Id;
  const has = async (daemon: TestDaemon, name: string): Promise<boolean> =>
    (await daemon.api("GET", `/images/${name}/json`)).status === 200;
  const imageOf = async (service: string) =>
    (await serviceOf(manager, service)).Spec.TaskTemplate.ContainerSpec?.Image;
  const running = (service: string, count = 1) => cluster.converged(service, count, { timeoutMs });
  const readerPath = (...names: string[]): string =>
    join(reader.host.stateDir, "d/image", ...names);
  const readerFiles = (): string[] =>
    ["blobs", "outlines", "l", "tmp"].flatMap((name) => readdirSync(readerPath(name)));

  /** Creates a service on one node without pinning its image. */
  async function create(name: string, image: string, on: TestDaemon, replicas = 1): Promise<void> {
    const flags = `-d --no-resolve-image --restart-condition=none --replicas=${replicas} --name=${name}`;
    const place = `--constraint=node.id==${await nodeIdOf(on)}`;
    await skep(manager, "service", "create", ...flags.split(" "), place, image);
  }

  /** Resolves when the reader has received 2 MB of a new image of 8 MB. */
  async function beginTransfer(name: string): Promise<void> {
    await loadRandomImage(maker, name, 8 * megabyte);
    await limitRate(maker.host, 12);
    await create(name, name, reader);
    const sizeOf = (file: string) =>
      statSync(readerPath("tmp", file), { throwIfNoEntry: false })?.size ?? 0;
    await until("a partial layer", timeoutMs, () =>
      readdirSync(readerPath("tmp")).some((file) => sizeOf(file) > 2 * megabyte),
    );
  }

  it("runs an image of one worker on all nodes, pinned by the docker CLI", async () => {
    await loadRandomImage(maker, "app:1", 4 * megabyte);
    const { stderr } = await manager.docker(
      ..."service create -d --name app --mode global --stop-signal KILL app:1".split(" "),
    );
    assert.match(stderr, /^image app:1 is the one that was made on worker h\d\n$/);
    const id = await idOf(maker, "app:1");
    assert.equal(await imageOf("app"), `app:1@${id}`);
    await running("app", 3);
    assert.deepEqual([await idOf(manager, "app:1"), await idOf(reader, "app:1")], [id, id]);
  });

  it("updates to the newest image of a tag, and sends only its new layer", async () => {
    await loadRandomImage(reader, "app:1", 1000);
    const before = await sentBytes(reader.host);
    await skep(manager, ..."service update -d --update-parallelism 0 --image app:1 app".split(" "));
    const image = `app:1@${await idOf(reader, "app:1")}`;
    await until("the new tasks", timeoutMs, async () =>
      (await running("app", 3)).every(({ Spec }) => Spec.ContainerSpec?.Image === image),
    );
    assert.ok((await sentBytes(reader.host)) - before < megabyte);
  });

  it("keeps two copies of a service's image, and the last one for a rollback", async () => {
    await loadRandomImage(maker, "idle", 1000);
    await create("idle", "idle", reader, 0);
    await until("a second copy", timeoutMs, () => has(reader, "idle"));
    const prune = async (daemon = maker) =>
      JSON.stringify(await daemon.api("POST", '/images/prune?filters={"dangling":["false"]}'));
    for (const daemon of [maker, reader]) assert.doesNotMatch(await prune(daemon), /idle/);
    await skep(manager, ..."service update -d --image app:1 idle".split(" "));
    assert.match(await prune(reader), /idle/);
    assert.doesNotMatch(await prune(), /idle/);
    const { status, body } = await maker.api("DELETE", "/images/idle");
    assert.equal(status, 409);
    assert.match(JSON.stringify(body), /service idle .* last copy/);
    await skep(manager, "service", "rm", "idle");
    await until("the removal", timeoutMs, async () => (await prune()).includes("idle:latest"));
  });

  it("falls back to the registry past a firewall, and takes a pulled image from a peer", async () => {
    const name = await serveRandomImage(manager.host, 1000);
    await skep(maker, "image", "pull", name);
    const rules =
      "table inet closed { chain in { type filter hook input priority 0; tcp dport 7947 drop; }; }";
    await maker.host.exec(["nft", "-f", "-"], rules);
    assert.match((await maker.skep("system", "doctor")).stdout, /7947\/tcp, on which .* images/);
    await create("pulled", name, manager);
    await running("pulled");
    await maker.host.exec(["nft", "delete table inet closed"]);
    // The registry still has the manifest, but no layers.
    rmSync(join(manager.host.stateDir, "registry/docker/registry/v2/repositories/app/_layers"), {
      recursive: true,
    });
    const { RepoDigests } = await getJson<{ RepoDigests: [string] }>(maker, `/images/${name}/json`);
    await create("passed", RepoDigests[0], reader);
    await running("passed");
  });

  it("runs a built image without the registry to which it was pushed", async () => {
    const name = `${manager.host.ip}:5000/built:1`;
    const context = join(maker.host.stateDir, "context");
    mkdirSync(context);
    copyFileSync("/bin/busybox", join(context, "sleep"));
    writeFileSync(
      join(context, "Dockerfile"),
      'FROM scratch\nCOPY sleep /\nCMD ["/sleep", "1000"]\n',
    );
    await skep(maker, "build", "-t", name, context);
    const digest = /digest: (\S+)/.exec(await docker(maker, "push", name))?.[1];
    rmSync(join(manager.host.stateDir, "registry"), { recursive: true });
    await skep(manager, ..."service create -d --name built --mode global".split(" "), name);
    assert.equal(await imageOf("built"), `${name}@${digest}`);
    await running("built", 3);
  });

  it("follows a later push from elsewhere, until the tag is made again", async () => {
    const name = `${manager.host.ip}:5000/moving:1`;
    const resolved = async () =>
      (await getJson<DistributionJson>(manager, `/distribution/${name}/json`)).Descriptor.digest;
    async function push(daemon: TestDaemon): Promise<string | undefined> {
      await loadRandomImage(daemon, name, 1000);
      return /digest: (\S+)/.exec(await docker(daemon, "push", name))?.[1];
    }
    const first = await push(maker);
    const second = await push(reader);
    await reader.api("DELETE", `/images/${name}`);
    assert.equal(await resolved(), second);
    await docker(maker, "tag", name, name);
    await until("the swarm's image", timeoutMs, async () => (await resolved()) === first);
  });

  for (const kind of ["pushed", "rebuilt"]) {
    it(`runs a ${kind} tag's new image after a forced update, but not after a crash or restart`, async () => {
      const name = kind === "pushed" ? `${manager.host.ip}:5000/pushed:1` : "rebuilt:1";
      const context = join(manager.host.stateDir, kind);
      mkdirSync(context);
      async function publish(version: number): Promise<void> {
        writeFileSync(join(context, "Dockerfile"), `FROM app:1\nENV VERSION=${version}\n`);
        await skep(manager, "build", "-t", name, context);
        if (kind === "rebuilt") return;
        await docker(manager, "push", name);
        await docker(manager, "rmi", name);
      }
      let container = "";
      async function nextVersion(): Promise<number> {
        container = await until("a new task", timeoutMs, async () => {
          const id = (await running(kind))[0]?.Status.ContainerStatus?.ContainerID;
          return id !== container && id;
        });
        return Number(await docker(reader, "exec", container, "sh", "-c", "echo $VERSION"));
      }
      const run = (cli: typeof skep, line: string) => cli(manager, "service", ...line.split(" "));
      const flags = `--stop-signal=KILL --restart-delay=0s --update-failure-action=continue --constraint=node.id==${await nodeIdOf(reader)}`;
      await publish(1);
      await run(
        docker,
        `create -d --name=${kind} --no-resolve-image=${kind === "pushed"} ${flags} ${name}`,
      );
      assert.equal(await nextVersion(), 1);
      await publish(2);
      await docker(reader, "kill", container);
      assert.equal(await nextVersion(), 1);
      await run(skep, `restart -d ${kind}`);
      assert.equal(await nextVersion(), 1);
      await run(docker, `update -d --force ${kind}`);
      assert.equal(await nextVersion(), 2);
      await run(docker, `update -d --image=${name} ${kind}`);
      await publish(3);
      await run(docker, `update -d --no-resolve-image --image=${name} ${kind}`);
      assert.equal(await nextVersion(), 3);
      await publish(4);
      await run(skep, `update -d --force ${kind}`);
      assert.equal(await nextVersion(), 4);
      await run(skep, `rm ${kind}`);
    });
  }

  it("pins a committed and an imported image in the stacks of both CLIs", async () => {
    const [files, stack] = [
      join(maker.host.stateDir, "files.tar"),
      join(maker.host.stateDir, "stack.yml"),
    ];
    await maker.api("POST", "/containers/create?name=source", { Image: "app:1" });
    await maker.api("POST", "/commit?container=source&repo=committed", {});
    writeFileSync(files, await testImageLayer());
    await docker(maker, "import", files, "imported");
    const deploy = { placement: { constraints: ["node.role==manager"] } };
    for (const [image, cli, flags] of [
      ["committed", docker, []],
      ["imported", skep, ["--detach"]],
    ] as const) {
      const services = { app: { image, command: "sleep 1000", deploy } };
      writeFileSync(stack, JSON.stringify({ version: "3.8", services }));
      await cli(manager, "stack", "deploy", ...flags, "-c", stack, image);
      assert.equal((await imageOf(`${image}_app`))?.split("@")[1], await idOf(maker, image));
      await running(`${image}_app`);
    }
  });

  it("continues a transfer when its source is killed and comes back with its port taken", async () => {
    await beginTransfer("resumed");
    await maker.stop("SIGKILL");
    await limitRate(maker.host, 1000);
    const program =
      'require("node:net").createServer((s) => s.destroy()).listen(7947, () => console.log("taken"))';
    const other = maker.host.spawn(process.execPath, ["-e", program], { stdio: "pipe" });
    await once(must(other.stdout, "its output"), "data");
    const before = await sentBytes(maker.host);
    await maker.start();
    await running("resumed");
    assert.ok((await sentBytes(maker.host)) - before < 8 * megabyte);
    assert.match(
      (await maker.skep("system", "doctor")).stdout,
      /port 7947\/tcp .* another program/,
    );
  });

  it("leaves nothing of a transfer when the reader is killed, and fetches again", async () => {
    await beginTransfer("again");
    await reader.stop("SIGKILL");
    await limitRate(maker.host, 1000);
    await reader.start();
    await running("again");
    assert.deepEqual(readdirSync(readerPath("tmp")), []);
    assert.equal(await idOf(reader, "again"), await idOf(maker, "again"));
  });

  it("frees the space when the disk fills up in a transfer, and succeeds when there is room", async () => {
    // The reader would fetch second copies of their images into its small disk.
    for (const name of ["resumed", "again"]) await manager.api("DELETE", `/services/${name}`);
    await loadRandomImage(maker, "large", 8 * megabyte);
    // A layer that running containers use may stay.
    const usedLayers = readdirSync(readerPath("l"));
    await reader.stop();
    await runCommand("mount", ["-t", "tmpfs", "-o", "size=6m", "tmpfs", readerPath()]);
    await reader.start();
    // The first size is too small for the download, the second for unpacking.
    for (const size of ["6m", "14m"]) {
      await runCommand("mount", ["-o", `remount,size=${size}`, readerPath()]);
      await create(`full${size}`, "large", reader);
      const rejected = await until("a rejected task", timeoutMs, async () =>
        (await tasksOf(manager, `full${size}`)).find(({ Status }) => Status.State === "rejected"),
      );
      assert.match(rejected.Status.Err ?? "", /no space left on device: images are kept in/);
      await until("an empty store", timeoutMs, () =>
        readerFiles().every((name) => usedLayers.includes(name)),
      );
    }
    await runCommand("mount", ["-o", "remount,size=64m", readerPath()]);
    await create("room", "large", reader);
    await running("room");
  });

  it("makes a new second copy when one of the two nodes is lost", async () => {
    await loadRandomImage(maker, "scarce", 1000);
    await create("scarce", "scarce", maker);
    await until("a copy on the manager", timeoutMs, () => has(manager, "scarce"));
    assert.equal(await has(reader, "scarce"), false);
    await skep(maker, "swarm", "leave");
    await until("a copy on the reader", timeoutMs, () => has(reader, "scarce"));
  });
});
