import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { postBuild } from "../../support/builds/build-client.ts";
import {
  getJson,
  nodeIdOf,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { writeFiles } from "../../support/folders.ts";
import {
  loadRandomImage,
  registryArgs,
  serveRandomImage,
} from "../../support/images/image-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const copyData = ["FROM scratch", "COPY data /"];

describe("builds and tags in a swarm", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;

  before(async () => {
    const daemonArgs = ["--build-cache-size", "3MB", ...registryArgs];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [], daemonArgs });
    manager = cluster.first;
    worker = must(cluster.workers[0], "the worker");
  });
  after(() => cluster?.destroy());

  async function makeBase(daemon: TestDaemon, t: string, data: string): Promise<string> {
    const { id, error } = await postBuild(daemon, copyData, { files: { data }, query: { t } });
    assert.equal(error, "");
    await until("the leader to know the tag", 30_000, async () =>
      JSON.stringify(await manager.api("GET", `/distribution/${t}/json`)).includes(id),
    );
    return id;
  }

  const label = async (flag: string) =>
    await skep(manager, "node", "update", flag, await nodeIdOf(worker));
  const idOf = async (daemon: TestDaemon, name: string): Promise<string> =>
    (await getJson<{ Id: string }>(daemon, `/images/${name}/json`)).Id;
  const bothWays = /was made on worker (\S+), but .*skep.image-tags=trust \1.* image rm \S+ on \1/;

  /** Creates a service on the manager by the API, which does not pin the image. */
  async function create(Name: string, Image: string) {
    const TaskTemplate = {
      ContainerSpec: { Image },
      Placement: { Constraints: ["node.role==manager"] },
    };
    return await manager.api("POST", "/services/create", { Name, TaskTemplate });
  }

  // Effect of dockerd: build-cache-size
  it("leaves nothing in an image store that fills up, and empties a cache above its limit", async () => {
    const inData = (path: string): string => join(worker.host.stateDir, "d", path);
    const stored = () =>
      ["blobs", "outlines", "l", "tmp"].flatMap((name) => readdirSync(inData(`image/${name}`)));
    const files = { data: randomBytes(2_000_000).toString("hex") };
    const full = inData("image/l");
    mount("tmpfs", full, "tmpfs", 0, "size=1m");
    try {
      assert.match((await postBuild(worker, copyData, { files })).error, /no space left on device/);
      await until("the space to come back", 30_000, () => stored().length === 0);
      assert.deepEqual(await getJson(worker, "/images/json"), []);
    } finally {
      unmount(full);
    }
    assert.equal((await postBuild(worker, copyData, { files })).error, "");
    await until("an empty cache", 30_000, () => !existsSync(inData("build/cache")));
    await until("no cached step", 30_000, () => !existsSync(inData("image/steps.json")));
  });

  it("refuses a name that a worker has set after a manager, until it is removed there", async () => {
    const image = "127.0.0.1:1/app:1";
    const file = join(manager.host.stateDir, "stack.yml");
    const services = { app: { image, deploy: { replicas: 0 } } };
    writeFileSync(file, JSON.stringify({ version: "3.8", services }));
    const deploy = (cli: "docker" | "skep") => manager[cli]("stack", "deploy", "-c", file, "s");
    await loadRandomImage(manager, image, 10);
    assert.equal((await deploy("docker")).exitCode, 0);
    await loadRandomImage(worker, image, 10);
    await until("the worker's report", 30_000, async () => (await deploy("docker")).exitCode !== 0);
    for (const cli of ["docker", "skep"] as const) {
      const { exitCode, stderr } = await deploy(cli);
      assert.notEqual(exitCode, 0);
      assert.match(stderr, bothWays);
    }
    await worker.api("DELETE", `/images/${image}?force=1`);
    assert.equal((await deploy("skep")).exitCode, 0);
    const { Spec } = await serviceOf(manager, "s_app");
    assert.equal(Spec.TaskTemplate.ContainerSpec?.Image, `${image}@${await idOf(manager, image)}`);
  });

  it("gives tasks the registry's image, and refuses new services, when a worker has its name", async () => {
    const image = await serveRandomImage(manager.host, 10);
    await skep(
      manager,
      ..."service create -d --no-resolve-image --replicas 0 --constraint node.role==manager --name early".split(
        " ",
      ),
      image,
    );
    await loadRandomImage(worker, image, 10);
    const { status, body } = await create("late", image);
    assert.equal(status, 409);
    assert.match(JSON.stringify(body), bothWays);
    await skep(manager, "service", "scale", "-d", "early=1");
    await cluster.converged("early", 1);
    assert.notEqual(await idOf(manager, image), await idOf(worker, image));
  });

  it("runs a worker's image of another name on a manager, but does not build on it there", async () => {
    const image = "127.0.0.1:1/theirs:1";
    await loadRandomImage(worker, image, 10);
    assert.match(
      JSON.stringify((await create("theirs", image)).body),
      /is the one that was made on worker/,
    );
    await cluster.converged("theirs", 1);
    assert.match((await postBuild(manager, [`FROM ${image}`])).error, bothWays);
    await worker.api("DELETE", `/images/${image}?force=1`);
    assert.match((await postBuild(manager, [`FROM ${image}`])).output, /^Pulling/);
  });

  it("gives a manager the newest base of a trusted worker, also with --pull", async () => {
    await label("--label-add=skep.image-tags=trust");
    const tag = "127.0.0.1:1/base:1";
    for (const pull of ["1", "0"]) {
      const id = await makeBase(worker, tag, pull);
      const outcome = await postBuild(manager, [`FROM ${tag}`], { query: { pull } });
      assert.equal(outcome.id, id, outcome.error);
    }
  });

  it("tells a worker that a base is on another node, and asks the registry only for other names", async () => {
    await makeBase(manager, "127.0.0.1:1/own:1", "own");
    const { error } = await postBuild(worker, ["FROM 127.0.0.1:1/own:1"]);
    assert.match(error, /^Dockerfile line 1: .* was made on another node.*on a manager/);
    assert.match((await postBuild(worker, ["FROM 127.0.0.1:1/other"])).output, /^Pulling/);
  });

  describe("with the label for builds on the worker", () => {
    const base = "127.0.0.1:1/shell:1";
    const has = async (daemon: TestDaemon, name: string) =>
      (await daemon.api("GET", `/images/${name}/json`)).status === 200;
    function project(name: string, files: Readonly<Record<string, string>>): string {
      return writeFiles(join(manager.host.stateDir, name), files);
    }

    before(async () => {
      // An earlier test may have made the worker trusted.
      await label("--label-add=skep.image-tags=trust");
      await label("--label-rm=skep.image-tags");
      await label("--label-add=skep.builder=true");
      await manager.api(
        "POST",
        "/images/load?quiet=1",
        await buildTestImage({ tag: base }),
        60_000,
      );
      await until(
        "the leader to know the base",
        30_000,
        async () => (await manager.api("GET", `/distribution/${base}/json`)).status === 200,
      );
    });

    // Effect of compose: build.{additional_contexts,ssh}
    it("deploys images that the worker has built, on a base of the manager, and only once", async () => {
      const contexts = { parent: "service:parent", more: "./more" };
      const services = {
        parent: { build: { dockerfile_inline: `FROM ${base}\nENV WORD=inherited` }, scale: 0 },
        app: {
          build: { context: "app", additional_contexts: contexts, ssh: ["default=key"] },
          command: ["sh", "-c", "echo $$WORD $$(cat /more/word /agent); exec sleep 1000"],
          stop_signal: "SIGKILL",
          deploy: {
            placement: { constraints: ["node.role==manager"] },
            update_config: { monitor: "1s" },
          },
        },
      };
      const folder = project("sent", {
        "compose.yaml": JSON.stringify({ services }),
        "more/word": "more\n",
        "app/Dockerfile": `FROM parent
        COPY --from=more . /more
        RUN --mount=type=ssh,required test -S "$SSH_AUTH_SOCK" && echo agent > /agent`,
      });
      await runCommand("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(folder, "key")]);
      const deploy = (...names: string[]) =>
        skep(manager, "deploy", "-f", join(folder, "compose.yaml"), ...names);
      assert.match(await deploy(), /sent-app \| Building on node /);
      assert.equal(await has(worker, "sent-parent"), true);
      await until("the output", 30_000, async () =>
        (await skep(manager, "service", "logs", "sent_app")).includes("inherited more agent"),
      );
      const { Spec } = await serviceOf(manager, "sent_app");
      assert.doesNotMatch(await deploy("app"), /Step \d/);
      assert.deepEqual((await serviceOf(manager, "sent_app")).Spec, Spec);
    });

    it("sends skep build there unless it is local, and says why if the worker cannot build", async () => {
      const data = randomBytes(1_000_000).toString("hex");
      const folder = project("plain", { Dockerfile: copyData.join("\n"), data });
      const id = (await skep(manager, "build", "-q", "-t", "there", folder)).trim();
      assert.deepEqual([await idOf(worker, "there"), await has(manager, "there")], [id, false]);
      assert.ok(JSON.stringify(await manager.api("GET", "/distribution/there/json")).includes(id));
      await label("--availability=drain");
      assert.match(
        (await manager.skep("build", folder)).stderr,
        /skep.builder=true can build: \S+ is drained/,
      );
      await skep(manager, "build", "--local", "-t", "here", folder);
      assert.equal(await has(manager, "here"), true);
    });
  });
});
