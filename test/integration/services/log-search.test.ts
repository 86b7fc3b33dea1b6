import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import { must } from "../../../src/base/assert.ts";
import { searchesMax } from "../../../src/runtime/logs/search/log-searches.ts";
import { failed, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const script = String.raw`seq 3000 | sed 's/^/Line /'; printf 'odd \033]0;title\007 \377\n'; sleep 1; echo last; exec sleep 1000`;
const waitMs = 60_000;

// Each case continues with the cluster that the previous one left.
describe("searches of logs", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let other: TestDaemon;
  const commands = [
    ["service", "logs", "shop_web"],
    ["stack", "logs", "shop"],
  ] as const;
  const [ofService, ofStack] = commands;
  const run = (...args: string[]) => cluster.first.skep(...args);
  const lines = async (...args: string[]) =>
    (await skep(cluster.first, ...args, "--raw")).trim().split("\n").sort();
  const inShell = (...args: string[]) =>
    [process.execPath, binaries.skep, "-H", `unix://${cluster.first.socket}`, ...args].join(" ");

  before(async () => {
    const images = [{ tag: "talker:1", cmd: ["sh", "-c", script] }];
    cluster = await TestCluster.create({ managers: 1, workers: 1, images });
    other = must(cluster.workers[0], "h2");
    await cluster.heartbeatEvery("60s");
    const flags =
      "-d --name shop_web --mode global --stop-grace-period 0s --label com.docker.stack.namespace=shop";
    await skep(cluster.first, "service", "create", ...flags.split(" "), "talker:1");
    await cluster.converged("shop_web", 2);
    await until("all lines", waitMs, async () => {
      return (await run(...ofService, "--raw", "-n1")).stdout === "last\nlast\n";
    });
  });

  after(() => cluster?.destroy());

  it("names a node that is away, also while it follows", async () => {
    await other.stop();
    const { stdout, stderr } = await run(
      ...ofService,
      "--grep=last",
      "-f",
      `--until=${Date.now() / 1000 + 3}`,
    );
    assert.match(stdout, /^\S+@h1 +\| last\n$/);
    assert.match(stderr, /is not available \(host h2\)/);
    await other.start();
    await until("h2", waitMs, async () => (await run(...ofService, "--grep=last")).exitCode === 0);
  });

  it("counts only matches for --tail, and only lines up to --until", async () => {
    for (const command of commands) {
      const found = await lines(...command, "-i", "--grep=^line 1.$", "--tail=2");
      assert.deepEqual(found, ["Line 18", "Line 18", "Line 19", "Line 19"]);
    }
    const [odd = ""] = await lines(...ofStack, "-t", "-F", "--grep=]0;", "--grep=(");
    assert.ok((await lines(...ofStack, "-t", "-n1", `--until=${odd.split(" ")[0]}`)).includes(odd));
    assert.match(failed("grep", await run(...ofStack, "--grep=(")), /invalid pattern.*closing/);
  });

  it("gives a terminal only text and the zone, and a pipe the bytes", () => {
    const options = {
      encoding: "latin1",
      timeout: waitMs,
      env: { ...process.env, TZ: "Asia/Tokyo" },
    } as const;
    for (const command of commands) {
      const line = inShell(...command, "--grep=odd", "--since=yesterday");
      assert.ok(
        execFileSync("sh", ["-c", line], options).includes("| odd \x1b]0;title\x07 \xff\n"),
      );
      const shown = execFileSync("script", ["-qec", line, "/dev/null"], options);
      assert.match(shown, /Lines from \S+ 00:00:00 UTC\+09:00.*odd \\x1b\]0;title\\x07/s);
      assert.ok(!shown.includes("\x1b"));
    }
  });

  it("limits the searches of a node, and ends those whose clients have gone", async () => {
    // Nothing is written, so these need no threads.
    const path = "/services/shop_web/logs?stdout=1&follow=1&tail=0&grep=x";
    const followers = Array.from({ length: searchesMax }, () =>
      get({ socketPath: cluster.first.socket, path }).on("error", () => {}),
    );
    try {
      await Promise.all(followers.map((follower) => once(follower, "response")));
      assert.match(failed("grep", await run(...ofService, "--grep=x")), /8 searches are running/);
    } finally {
      for (const follower of followers) follower.destroy();
    }
    await until("room", waitMs, async () => (await run(...ofService, "--grep=x")).exitCode === 0);
  });

  it("searches the logs of removed tasks", async () => {
    await skep(cluster.first, "service", "rm", "shop_web");
    for (const node of [cluster.first, other])
      await until("no container", waitMs, async () => (await skep(node, "ps", "-aq")) === "");
    assert.deepEqual(await lines(...ofStack, "--grep= 7.$", "-n1"), ["Line 79", "Line 79"]);
  });
});
