import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { favourContainers } from "../../support/cluster/favour-containers.ts";
import {
  nodeIdOf,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { brokenImage, webImage } from "../../support/images/web-image.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import {
  assertAllAnswered,
  type LoadResult,
  startRequestLoad,
} from "../../support/routes/request-load.ts";
import { until } from "../../support/until.ts";

// Each request starts a process in the web server, so a higher rate would measure the machine.
const requestsPerSecond = 50;
// An update takes some ten seconds, and longer on a busy machine.
const updateMs = 120_000;

type Way = "VIP" | "published port";

interface Load {
  readonly ways?: readonly Way[];
  /** Requests per second of each client. */
  readonly rate?: number;
  readonly path?: string;
}

describe("rolling updates", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let vip = "";

  before(async () => {
    const images = [webImage("1"), webImage("2"), webImage("moved", 8000), brokenImage];
    cluster = await TestCluster.create({
      managers: 1,
      workers: 2,
      images,
      prepare: favourContainers,
    });
    const { first } = cluster;
    await skep(first, "network", "create", "-d", "overlay", "back");
    const client = "service create -d --name client --network back --no-healthcheck skep-web:1";
    await skep(first, ...client.split(" "), "sleep", "1000");
    const web =
      "service create -d --name web --replicas 6 --network back -p 8080:80 --constraint node.labels.web!=no";
    const update = "--update-parallelism 2 --update-monitor 500ms";
    const rollback = "--rollback-parallelism 2 --rollback-monitor 500ms";
    await skep(
      first,
      ...`${web} ${update} ${rollback} --restart-delay 500ms skep-web:1`.split(" "),
    );
    await cluster.converged("web", 6);
    await cluster.converged("client", 1);
    vip = virtualIp(await serviceOf(first, "web"), await networkId(cluster));
  });

  after(() => cluster?.destroy());

  it("updates and rolls back under load without a failed request", async () => {
    await underLoad("update", () => change("--image", "skep-web:2"), "completed", "2");
    await underLoad("rollback", () => change("--rollback"), "rollback_completed", "1");
  });

  it("does the same in start-first order, and never has fewer running tasks than replicas", async () => {
    let fewest = Number.POSITIVE_INFINITY;
    const change2 = async (): Promise<ServiceJson> => {
      await skep(
        cluster.first,
        ..."service update -d --update-order start-first --force --image skep-web:2 web".split(" "),
      );
      return await until("the end of the update", updateMs, async () => {
        const tasks = await tasksOf(cluster.first, "web");
        const running = tasks.filter(
          ({ Status, DesiredState }) => Status.State === "running" && DesiredState === "running",
        );
        fewest = Math.min(fewest, running.length);
        const service = await serviceOf(cluster.first, "web");
        return service.UpdateStatus?.State === "completed" && service;
      });
    };
    await underLoad("start-first update", change2, "completed", "2");
    assert.ok(fewest >= 6, `${fewest} tasks at the least`);
  });

  it("stops no task before all nodes have changed their rules, even a slow one", async () => {
    const [slow, other] = cluster.workers;
    assert.ok(slow !== undefined && other !== undefined);
    const url = `http://${slow.host.ip}:8080/`;
    const load = startRequestLoad(`/run/netns/${other.host.name}`, url, requestsPerSecond);
    let result: LoadResult;
    try {
      slow.signal("SIGSTOP");
      const updated = change("--update-order", "stop-first", "--force");
      await pause(2_000);
      slow.signal("SIGCONT");
      assert.equal((await updated).UpdateStatus?.State, "completed");
    } finally {
      slow.signal("SIGCONT");
      result = await load.stop();
    }
    assertAllAnswered(result);
    assert.ok(result.ok > 150, `${result.ok} answers`);
  });

  it("pauses when the new image fails, and keeps answering", async () => {
    await skep(
      cluster.first,
      ..."service update -d --update-order stop-first --image skep-web:broken web".split(" "),
    );
    const service = await ended(["paused"]);
    assert.match(
      service.UpdateStatus?.Message ?? "",
      /^update paused due to failure or early termination of task \w+$/,
    );
    const tasks = await tasksOf(cluster.first, "web");
    const good = tasks.filter(
      ({ Status, Spec }) =>
        Status.State === "running" && Spec.ContainerSpec?.Image?.startsWith("skep-web:2"),
    );
    assert.ok(good.length >= 4, `${good.length} of the old tasks run on`);
    await skep(cluster.first, ..."service update -d --image skep-web:1 web".split(" "));
    await ended(["completed"]);
    await cluster.converged("web", 6);
  });

  it("rolls back automatically if configured", async () => {
    const flags = "--update-failure-action rollback --image skep-web:broken";
    await skep(cluster.first, ...`service update -d ${flags} web`.split(" "));
    const service = await ended(["rollback_completed", "rollback_paused"]);
    assert.equal(service.UpdateStatus?.State, "rollback_completed");
    assert.match(service.Spec.TaskTemplate.ContainerSpec?.Image ?? "", /^skep-web:1@sha256:/);
    await cluster.converged("web", 6);
  });

  it("completes pending requests of tasks whose node no longer meets their constraints", async () => {
    const nodeId = await nodeIdOf(must(cluster.workers[0], "a worker"));
    const leave = async () => {
      await skep(cluster.first, "node", "update", "--label-add", "web=no", nodeId);
      await until("its tasks to be elsewhere", updateMs, async () => {
        const tasks = await tasksOf(cluster.first, "web");
        const running = tasks.filter(
          ({ Status, DesiredState }) => Status.State === "running" && DesiredState === "running",
        );
        return running.length === 6 && running.every(({ NodeID }) => NodeID !== nodeId);
      });
      return await serviceOf(cluster.first, "web");
    };
    await underLoad("constraint", leave, undefined, "1", { rate: 5, path: "cgi-bin/slow" });
  });

  it("changes the target of a published port together with the image, without a failed request", async () => {
    const flags = "--image skep-web:moved --publish-rm 80 --publish-add 8080:8000";
    const move = () => change(...flags.split(" "));
    await underLoad("new target", move, "completed", "moved", { ways: ["published port"] });
  });

  async function change(...flags: string[]): Promise<ServiceJson> {
    await skep(cluster.first, "service", "update", "-d", ...flags, "web");
    return await ended(["completed", "rollback_completed", "paused", "rollback_paused"]);
  }

  function ended(states: readonly string[]): Promise<ServiceJson> {
    const what = `update ${states.join(" or ")}`;
    return until(
      what,
      updateMs,
      async () => {
        const service = await serviceOf(cluster.first, "web");
        return states.includes(service.UpdateStatus?.State ?? "") && service;
      },
      100,
    );
  }

  // Runs `work` under load. One client in a container uses the VIP, and others use a published port on the leader's
  // host and on another host. If `work` is an update, it must end in `state`.
  async function underLoad(
    what: string,
    work: () => Promise<ServiceJson>,
    state: string | undefined,
    version: string,
    { ways = ["VIP", "published port"], rate = requestsPerSecond, path = "" }: Load = {},
  ): Promise<void> {
    const [client] = await cluster.containersOf("client");
    const { host } = must(cluster.workers[1], "a worker");
    const places: Record<Way, readonly [namespace: string, url: string]> = {
      VIP: [`/proc/${must(client, "the client").pid}/ns/net`, `http://${vip}/${path}`],
      "published port": [`/run/netns/${host.name}`, `http://${cluster.first.host.ip}:8080/${path}`],
    };
    const loads = ways.map((way) => startRequestLoad(...places[way], rate));
    let results: LoadResult[];
    try {
      const service = await work();
      if (state !== undefined) assert.equal(service.UpdateStatus?.State, state);
      await cluster.converged("web", 6);
    } finally {
      results = await Promise.all(loads.map((load) => load.stop()));
    }
    const log = readFileSync(cluster.first.logFile, "utf8");
    const late = log.includes("did not change their rules in time") ? " (a node was late)" : "";
    for (const [index, result] of results.entries()) {
      const { sent, ok, bodies, worstMs } = result;
      const way = must(ways[index], "the way");
      console.log(
        `      ${what} by ${way}: ${ok} of ${sent} ok, slowest ${Math.round(worstMs)} ms`,
      );
      assertAllAnswered(result, `${what} by ${way}${late}`);
      assert.ok((bodies[version] ?? 0) > 0, `version ${version} was seen by ${way}`);
    }
  }
});

async function networkId(cluster: TestCluster): Promise<string> {
  const { body } = await cluster.first.api("GET", "/networks/back");
  return (body as { Id: string }).Id;
}

function virtualIp(service: ServiceJson, network: string): string {
  const vip = service.Endpoint.VirtualIPs?.find(({ NetworkID }) => NetworkID === network);
  return must(vip?.Addr?.split("/")[0], "the VIP");
}
