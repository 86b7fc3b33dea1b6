import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import {
  limitRate,
  loadRandomImage,
  registryArgs,
  sentBytes,
  writeRandomImage,
} from "../../support/images/image-hosts.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const imageBytes = 12_000_000;

describe("prefetching over a slow link", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let registry: TestRegistry;
  let address: string;
  const blobRequests: string[] = [];

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, daemonArgs: registryArgs });
    manager = cluster.first;
    registry = await TestRegistry.start(manager.host, "host");
    const { port } = await registry.serve((incoming, answer) => {
      const { method, url = "", headers } = incoming;
      const isAnn = headers.authorization === basic("ann:secret");
      if (isAnn && method === "GET" && url.includes("/blobs/")) blobRequests.push(url);
      if (isAnn) registry.forward(incoming, answer);
      else answer.writeHead(401, { "www-authenticate": 'Basic realm="test"' }).end();
    });
    address = `${manager.host.ip}:${port}`;
    const path = await writeRandomImage(manager.host, `${address}/app:1`, imageBytes);
    const copy =
      "env NO_PROXY=* skopeo --insecure-policy copy --dest-tls-verify=false --dest-creds=ann:secret";
    await manager.host.exec([
      ...copy.split(" "),
      `docker-archive:${path}`,
      `docker://${address}/app:1`,
    ]);
    await loadRandomImage(manager, "db:1", 1000);
    await limitRate(manager.host, 12);
  });
  after(async () => {
    registry?.close();
    await cluster?.destroy();
  });

  /** Deploys a database that is healthy only once the download has begun, and a service on h2 that waits for it. */
  async function deployBehindDatabase(stack: string, image: string, command: string) {
    const on = (host: string) => ({ placement: { constraints: [`node.hostname==${host}`] } });
    const healthcheck = { test: "test -e /tmp/ready", interval: "200ms", retries: 1000 };
    const services = {
      db: { image: "db:1", stop_signal: "KILL", healthcheck, deploy: on("h1") },
      app: {
        image,
        stop_signal: "KILL",
        depends_on: { db: { condition: "service_healthy" } },
        deploy: on("h2"),
      },
    };
    const project = new DeployProject(manager, stack, {
      "compose.yaml": JSON.stringify({ services }),
      "login/config.json": JSON.stringify({ auths: { [address]: { auth: btoa("ann:secret") } } }),
    });
    const sentBefore = await sentBytes(manager.host);
    const openDatabase = async () => {
      await project.untilRelease(1, ({ Progress = [] }) =>
        Progress.some(({ State, Fetches }) => State === "waiting" && Fetches),
      );
      await until("the database", 60_000, () =>
        project
          .run(`service exec ${stack}_db touch /tmp/ready`)
          .then(({ exitCode }) => exitCode === 0),
      );
    };
    const [output] = await Promise.all([
      project.skep(command, 0, { DOCKER_CONFIG: `${project.folder}/login` }),
      openDatabase(),
    ]);
    assert.match(output, new RegExp(`^fetching the image of ${stack}_app on h2$`, "m"));
    const sent = (await sentBytes(manager.host)) - sentBefore;
    assert.ok(sent > imageBytes && sent < 1.5 * imageBytes, `one download, but ${sent} bytes`);
  }

  it("pulls a private image once, while its service still waits", async () => {
    await deployBehindDatabase("shop", `${address}/app:1`, "deploy");
    // The deploy reads the image's configuration too.
    const repeated = blobRequests.filter((url, index) => blobRequests.indexOf(url) < index);
    assert.ok(new Set(repeated).size <= 1, `no layer is requested twice: ${blobRequests}`);
  });

  it("copies an image that only another node has, in a stack deploy", async () => {
    await loadRandomImage(manager, "local:1", imageBytes);
    await deployBehindDatabase(
      "blog",
      "local:1",
      "stack deploy -c compose.yaml --detach=false blog",
    );
  });

  it("says in a drain which images the new node fetches", async () => {
    const [from, to] = [must(cluster.workers[0], "h2"), must(cluster.workers[1], "h3")];
    await skep(manager, "stack", "rm", "shop", "blog");
    await skep(manager, "node", "update", "--availability=pause", "h3");
    await skep(manager, "node", "update", "--availability=pause", "h1");
    for (const [name = "", ...flags] of [["store", "--mount=src=data,dst=/volume"], ["web"]]) {
      // With copies on two nodes, h3 is not asked to keep one.
      const path = await writeRandomImage(manager.host, `${name}:1`, imageBytes / 2);
      for (const daemon of [manager, from]) await skep(daemon, "image", "load", "-i", path);
      await skep(
        manager,
        "service",
        "create",
        `--name=${name}`,
        "--stop-signal=KILL",
        ...flags,
        `${name}:1`,
      );
    }
    await limitRate(from.host, 8);
    await skep(manager, "node", "update", "--availability=active", "h3");
    const output = await skep(manager, "node", "drain", "--wait", "h2");
    assert.match(output, /^volume data: fetching the image of store on h3: pulling/m);
    assert.match(output, /^fetching the image of web on h3$/m);
    assert.match(await skep(to, "image", "ls"), /store/);
  });
});
