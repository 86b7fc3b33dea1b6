import assert from "node:assert/strict";
import type {
  ClusterMetricsJson,
  GroupMetricsJson,
  MetricsHistoryJson,
} from "../../../src/api/wire/metrics.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createOverlay } from "../../support/networks/network-services.ts";
import { Terminal } from "../../support/programs/terminal.ts";
import { until } from "../../support/until.ts";

const image = { tag: "metrics:1", env: ["PATH=/bin"] };
const requests = "for i in $(seq 2000); do echo | nc -w 1 web 80; sleep 0.2; done >/dev/null";

describe("the metrics of the cluster", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let follower: TestDaemon;

  const create = async (name: string, network: string, script: string): Promise<void> => {
    const { status, body } = await cluster.first.api("POST", "/services/create", {
      Name: name,
      Mode: name === "web" ? { Global: {} } : { Replicated: { Replicas: 1 } },
      TaskTemplate: {
        ContainerSpec: { Image: image.tag, Command: ["/bin/sh", "-c", script] },
        Networks: [{ Target: network }],
        RestartPolicy: { Delay: 1e8, MaxAttempts: 2 },
      },
    });
    assert.equal(status, 201, JSON.stringify(body));
  };
  const untilService = (name: string, isWanted: (row: GroupMetricsJson) => boolean) =>
    until(
      `the metrics of ${name}`,
      90_000,
      async () => {
        const { status, body } = await follower.api("GET", `/swarm/metrics?service=${name}`);
        return status === 200 && (body as ClusterMetricsJson).Services.find(isWanted);
      },
      250,
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 2, images: [image] });
    follower = must(cluster.managers[1], "the second manager");
    await cluster.heartbeatEvery("60s");
    await createOverlay(cluster, "back");
    await create("web", "back", "httpd -f -p 80");
    await create("client", "back", requests);
    await create("plain", "host", "sleep 600");
    await create("crash", "host", "exit 1");
  });
  after(async () => await cluster?.destroy());

  it("show CPU, memory, traffic and accepted connections on any manager", async () => {
    await untilService(
      "web",
      ({ MeasuredTasks, Usage }) =>
        MeasuredTasks === 2 && Object.values(Usage ?? {}).every((value) => Number(value) > 0),
    );
    const client = await untilService(
      "client",
      ({ Usage }) => Number(Usage?.SentBytesPerSecond) > 0,
    );
    assert.equal(client.Usage?.ConnectionsPerSecond, 0);
  });

  it("do not count the host's traffic for a task in the host's network", async () => {
    const { Usage } = await untilService("plain", ({ MeasuredTasks }) => MeasuredTasks === 1);
    assert.deepEqual([Usage?.SentBytesPerSecond, Usage?.ConnectionsPerSecond], [null, null]);
  });

  it("have a history for services, nodes and tasks", async () => {
    const [task] = await cluster.converged("web", 2);
    for (const path of ["/services/web", `/nodes/${task?.NodeID}`, `/tasks/${task?.ID}`]) {
      const { Times } = await until(
        `the history of ${path}`,
        60_000,
        async () => {
          const history = await getJson<MetricsHistoryJson>(follower, `${path}/metrics?seconds=60`);
          return Number(history.MemoryBytes.at(-1)) > 0 && history;
        },
        250,
      );
      assert.ok(Math.abs(Number(Times.at(-1)) - Date.now() / 1_000) < 120);
    }
    assert.equal((await follower.api("GET", "/services/none/metrics")).status, 404);
    assert.equal((await follower.api("GET", "/services/web/metrics?seconds=-1")).status, 400);
  });

  it("return after the leader was killed, while skep top goes on", async () => {
    await untilService("crash", ({ Restarts }) => Restarts === 2);
    const leader = await cluster.leader();
    const top = `${binaries.skep} -H unix://${leader.socket} top; echo "exit $?"; stty -a`;
    const terminal = new Terminal(top, { ...process.env, TERM: "xterm" });
    try {
      await terminal.type("", /\[services\].*web/s, 60_000);
      await leader.stop("SIGKILL");
      await terminal.type("", /Not up to date/, 60_000);
      await leader.start();
      await untilService("web", ({ MeasuredTasks }) => MeasuredTasks === 2);
      await untilService("crash", ({ Restarts }) => Restarts === 2);
      await terminal.type("t", /client\.1 +h\d +[\d.]+%/, 60_000);
      await terminal.type("\x03", /exit 0.* icanon/s, 60_000);
    } finally {
      terminal.close();
    }
  });
});
