import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { must } from "../../../src/base/assert.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const compose = `
services:
  tool:
    build: .
    profiles: [tools]
    secrets: [key]
    configs: [ini]
    volumes: ["data:/data", "./wait:/wait:ro"]
secrets: { key: { file: key } }
configs: { ini: { content: "a=b" } }
volumes: { data: {} }
`;

describe("the temporary objects of `service run --build`", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  const clients: ChildProcess[] = [];
  const temporaryNames = async () => {
    const lists = ["service", "secret", "config"].map((kind) =>
      shop.skep(`${kind} ls --format {{.Name}}`),
    );
    return (await Promise.all(lists)).join("").split("\n").filter(Boolean).sort();
  };
  const untilCount = (count: number) =>
    until(
      `${count} temporary objects`,
      90_000,
      async () => (await temporaryNames().catch(() => undefined))?.length === count,
      1_000,
    );
  const startRun = async () => {
    const client = shop.start("service run --build tool sh /wait");
    clients.push(client);
    let errors = "";
    client.stderr?.on("data", (chunk) => {
      errors += chunk;
    });
    const ended = once(client, "exit").then(() => "ended");
    const started = once(must(client.stdout, "the output"), "data").then(() => "started");
    assert.equal(await Promise.race([started, ended]), "started", errors);
    return client;
  };

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": compose,
      Dockerfile: "FROM skep-test",
      wait: "echo row >> /data/rows; echo started; read line",
      key: "key",
    });
  });
  after(async () => {
    for (const client of clients) client.kill("SIGKILL");
    await cluster?.destroy();
  });

  it("are removed by the client", async () => {
    assert.doesNotMatch(await shop.skep("service run --build tool true"), /label/);
    assert.deepEqual(await temporaryNames(), []);
  });

  it("go if the client is killed, while those of a connected client and the data stay", async () => {
    const connected = await startRun();
    const names = await temporaryNames();
    assert.equal(names.length, 4);
    (await startRun()).kill("SIGKILL");
    await untilCount(4);
    assert.deepEqual(await temporaryNames(), names);
    connected.stdin?.end("\n");
    assert.deepEqual(await once(connected, "exit"), [0, null]);
    assert.deepEqual(await temporaryNames(), []);
    assert.equal((await shop.run("service run --build tool cat /data/rows")).stdout, "row\nrow\n");
  });

  it("go under the next leader if the client has lost its connection", async () => {
    const client = await startRun();
    const exited = once(client, "exit");
    await cluster.first.stop("SIGKILL");
    await exited;
    await cluster.first.start();
    await untilCount(4);
    await untilCount(0);
  });

  it("stay for a detached command, with its result", async () => {
    const name = (await shop.run("service run -d --build tool cat /run/secrets/key")).stdout.trim();
    assert.equal((await shop.run(`job logs -f --raw ${name}`)).stdout, "key\n");
    assert.equal((await temporaryNames()).length, 4);
  });
});
