import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { SiteClient, siteImage, siteMounts } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const url = "http://shop.test/";
const stickyUrl = "http://sticky.test/";

describe("the ejection of replicas", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let client: SiteClient;
  let pids: number[] = [];
  let load: NodeJS.Timeout | undefined;

  /** Resolves with the status and the body, which names the task. */
  const visit = (target = url, headers = {}) =>
    new Promise<string>((resolve) => {
      const call = client.begin(target, { headers }).end();
      call.setTimeout(3_000, () => call.destroy()).on("error", () => resolve("no answer"));
      call.on("response", (answer) =>
        answer.once("data", (body) => resolve(`${answer.statusCode} ${body}`)),
      );
    });
  const untilServedBy = (count: number, status = 200) =>
    until(
      `${status} from ${count} tasks`,
      waitMs,
      async () => {
        const answers = new Set(await Promise.all(Array.from({ length: 12 }, () => visit())));
        return (
          answers.size === count && [...answers].every((answer) => answer.startsWith(`${status} {`))
        );
      },
      500,
    );
  const status = async () => (await node.skep("status")).stdout;
  const untilStatus = (pattern: RegExp) =>
    until(
      `${pattern} in the status`,
      waitMs,
      async () => pattern.exec(await status()) ?? false,
      1_000,
    );
  const untilRestored = async () => {
    await untilServedBy(pids.length);
    await until("no problem", waitMs, async () => !(await status()).includes("ejected"), 1_000);
  };
  const untilTop = (pattern: RegExp) =>
    until(
      `${pattern} in top`,
      waitMs,
      async () => pattern.test(await skep(node, "top", "web")),
      1_000,
    );
  const signal = (name: NodeJS.Signals, count = 1) => {
    for (const pid of pids.slice(0, count)) process.kill(pid, name);
  };
  const converge = async (replicas: number) => {
    await cluster.converged("web", replicas, { timeoutMs: waitMs });
    await until("the containers", waitMs, async () => {
      pids = (await cluster.containersOf("web")).map(({ pid }) => pid);
      return pids.length === replicas;
    });
    await untilServedBy(replicas);
  };

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 0, images: [siteImage] });
    node = cluster.first;
    client = new SiteClient(node.host, node);
    const routes = [
      "--route=shop.test:8000,http=serve",
      "--route=sticky.test:8000,http=serve,sticky",
    ];
    const mounts = siteMounts(`${node.host.stateDir}/shared`);
    await skep(
      node,
      "service",
      "create",
      "-d",
      "--name=web",
      "--replicas=3",
      ...routes,
      ...mounts,
      must(siteImage.tag, "a tag"),
    );
    await converge(3);
    load = setInterval(visit, 100);
  });

  after(async () => {
    clearInterval(load);
    await cluster?.destroy();
  });

  it("takes a frozen replica out of rotation, and names it", async () => {
    signal("SIGSTOP");
    await untilServedBy(2);
    const [, name] = await untilStatus(/ejected\s+(web\.\d)\s+\(does\s+not\s+answer/);
    await untilTop(new RegExp(`${name} .* ejected`));
  });

  it("outlasts a reload", async () => {
    await skep(
      node,
      "service",
      "update",
      "-d",
      "--route-add=zip.test:8000,http=serve,compress",
      "web",
    );
    await until("the new route", waitMs, async () =>
      (await visit("http://zip.test/")).startsWith("200"),
    );
    await untilServedBy(2);
  });

  it("lasts without the daemon, until the replica recovers", async () => {
    await node.stop("SIGKILL");
    await untilServedBy(2);
    signal("SIGCONT");
    await untilServedBy(3);
    await node.start();
    await untilRestored();
  });

  it("takes out a replica that is alone in answering 500, but none when all do", async () => {
    signal("SIGUSR2");
    await untilServedBy(2);
    await untilStatus(/ejected\s+web\.\d\s+\(fails/);
    for (const pid of pids.slice(1)) process.kill(pid, "SIGUSR2");
    await untilServedBy(3, 500);
    signal("SIGUSR2", 3);
    await untilRestored();
  });

  it("takes out a replica that refuses connections", async () => {
    signal("SIGHUP");
    await untilStatus(/ejected\s+web\.\d\s+\(refuses/);
    signal("SIGHUP");
    await untilRestored();
  });

  it("moves the sticky sessions of a frozen replica, and no others", async () => {
    const sessions = new Map<string, string>();
    await until("a session on each replica", waitMs, async () => {
      const { headers, body } = await client.visit(stickyUrl);
      return (
        sessions.set(must(headers["set-cookie"]?.[0]?.split(";")[0], "a cookie"), `200 ${body}`)
          .size === 3
      );
    });
    signal("SIGSTOP");
    const answers = await until("an answer in each session", waitMs, async () => {
      const all = await Promise.all(
        [...sessions.keys()].map((cookie) => visit(stickyUrl, { cookie })),
      );
      return all.every((answer) => answer.startsWith("200")) && all;
    });
    assert.equal(
      [...sessions.values()].filter((before, index) => before === answers[index]).length,
      2,
    );
    signal("SIGCONT");
    await untilRestored();
  });

  it("leaves a single replica in rotation, and shows that it hangs", async () => {
    await skep(node, "service", "scale", "-d", "web=1");
    await converge(1);
    signal("SIGSTOP");
    await untilTop(/WAITING\n.* 100\.0% +- +\d+/);
    assert.equal(await visit(), "no answer");
    assert.doesNotMatch(await status(), /ejected/);
    signal("SIGCONT");
    assert.match(await visit(), /^200/);
  });
});
