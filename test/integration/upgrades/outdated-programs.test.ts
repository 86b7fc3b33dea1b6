import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { type CommandResult, tryCommand } from "../../../src/base/command.ts";
import { baselineFeatures } from "../../../src/model/features/baseline.ts";
import {
  nodesOf,
  pidsOf,
  skep,
  swarmInfo,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";
import { webImage } from "../../support/images/web-image.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const outdatedRelease = "0.7.0";
const waitMs = 90_000;
const refusalOf = (subject: string) =>
  new RegExp(`${subject} has Skep .*(;|\\n) +upgrade it to ${previousRelease} first`);

function assertRefused({ exitCode, stderr }: CommandResult, subject: string): void {
  assert.match(stderr, refusalOf(subject));
  assert.equal(exitCode, 1);
}

function runClient(build: string, daemon: TestDaemon, ...args: string[]): Promise<CommandResult> {
  const words = ["-H", `unix://${daemon.socket}`, ...args];
  return tryCommand(join(build, "bin/skep"), words, { timeoutMs: waitMs });
}

/** Runs the package's check on the daemon's host, with that daemon's client as the installed one. */
function runPreinst({ build, socket, host }: TestDaemon): Promise<CommandResult> {
  const script = readFileSync(join(projectRoot, "dist/skep/package/control/preinst"), "utf8")
    .replace("skep -H unix:///var/run/skep.sock", `${build}/bin/skep -H unix://${socket}`)
    .replace("/usr/lib/skep/node", process.execPath);
  const words = ["sh", "-c", script, "preinst", "upgrade", outdatedRelease];
  return tryCommand("nsenter", [`--net=/run/netns/${host.name}`, ...words], { timeoutMs: waitMs });
}

describe("a swarm that is older than the previous release", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let [outdated, previous] = ["", ""];
  let pids: Map<string, number>;
  const at = (number: number) => must(cluster.daemons[number - 1], "the daemon");
  const states = async (by: TestDaemon) =>
    (await nodesOf(by)).map(({ Description, Status, ManagerStatus }) =>
      [Description.Hostname, Status.State, ManagerStatus?.Reachability ?? "worker"].join(" "),
    );
  const untilStates = (by: TestDaemon, ...want: string[]) =>
    until(want.join(", "), waitMs, async () => {
      const found = await states(by).catch((): string[] => []);
      return want.every((state) => found.includes(state));
    });
  const untilWarned = (daemon: TestDaemon) =>
    until("the warning", waitMs, async () => {
      const { stdout, stderr } = await daemon.skep("info");
      return refusalOf("the manager at \\S+").test(stdout + stderr);
    });
  const joinOf = async (daemon: TestDaemon, manager: TestDaemon) => {
    const token = (await skep(manager, "swarm", "join-token", "-q", "worker")).trim();
    return await daemon.skep("swarm", "join", "--token", token, `${manager.host.ip}:2377`);
  };

  before(async () => {
    [outdated, previous] = [
      await releasedBuild(outdatedRelease),
      await releasedBuild(previousRelease),
    ];
    const size = { managers: 3, workers: 1, spares: 1 };
    cluster = await TestCluster.create({ ...size, images: [webImage("1")], build: outdated });
    await skep(at(1), "service", "create", "-d", "--name=web", "--mode=global", "skep-web:1");
    await cluster.converged("web", 4);
    pids = pidsOf(await cluster.containersOf("web"));
  });

  after(() => cluster?.destroy());

  it("is refused by the package, on managers and workers", async () => {
    const onManager = await runPreinst(at(1));
    for (const name of ["h1", "h4"]) assertRefused(onManager, `node ${name}`);
    assertRefused(await runPreinst(at(4)), "the daemon of \\S+");
    await at(4).restartAs(previous);
    assertRefused(await runPreinst(at(4)), "the manager at \\S+");
    await at(4).stop();
    assert.equal((await runPreinst(at(4))).exitCode, 0);
    await at(4).restartAs(outdated);
  });

  it("is refused by today's client, which still shows the versions", async () => {
    const today = (...args: string[]) => runClient(projectRoot, at(1), ...args);
    assertRefused(await today("node", "upgrade"), "node h2");
    assertRefused(await today("service", "ls"), "the daemon at \\S+");
    assertRefused(await today("service", "rm", "web"), "the daemon at \\S+");
    assert.match((await today("node", "ls")).stdout, /\+skep\.0\.7\.0/);
    assert.match(await skep(at(1), "service", "ls"), /web/);
  });

  it("cannot be joined by today's daemon", async () => {
    await at(5).restartAs(projectRoot);
    assertRefused(await joinOf(at(5), at(2)), "the manager at \\S+");
    assert.equal((await swarmInfo(at(5))).LocalNodeState, "inactive");
    assert.equal((await nodesOf(at(1))).length, 4);
  });

  it("goes on without members that start as today's version", async () => {
    for (const daemon of [at(3), at(4)]) await daemon.restartAs(projectRoot);
    for (const daemon of [at(3), at(4)]) await untilWarned(daemon);
    await until("two nodes down", waitMs, async () => {
      const found = await states(at(1)).catch(() => []);
      return found.filter((state) => /^h[34] down/.test(state)).length === 2;
    });
    const versions = await skep(at(1), "node", "ls", "--format", "{{.EngineVersion}}");
    assert.match(versions, /^(\S+0\.7\.0\n){4}$/);
    const { stdout, stderr } = await at(3).skep("status");
    assert.match(stdout + stderr, refusalOf("manager h1"));
  });

  it("takes them back once most managers have the previous release", async () => {
    await at(2).stop();
    await at(1).restartAs(previous);
    await untilStates(at(3), "h1 ready reachable", "h3 ready reachable", "h4 ready worker");
    await at(1).restartAs(projectRoot);
    await untilStates(at(3), "h1 ready reachable", "h2 down unreachable");
  });

  it("has a manager that today's leader keeps out, and names", async () => {
    await at(2).start();
    await until("the refusal in the node's log", waitMs, () =>
      refusalOf("node h2").test(readFileSync(at(2).logFile, "utf8")),
    );
    const { stdout, stderr } = await at(1).skep("status");
    assert.match(stdout + stderr, refusalOf("node h2 is down: it"));
    await untilStates(at(1), "h2 down unreachable");
    assertRefused(await runPreinst(at(1)), "node h2");
  });

  it("has hosts that cannot join today's swarm", async () => {
    await at(5).restartAs(outdated);
    assertRefused(await joinOf(at(5), at(1)), `the node at ${at(5).host.ip}`);
    assert.equal((await nodesOf(at(1))).length, 4);
  });

  it("is whole again after the advised upgrade, with its first tasks", async () => {
    await at(2).restartAs(previous);
    await untilStates(at(1), "h2 ready reachable");
    await cluster.converged("web", 4);
    assert.equal((await runPreinst(at(2))).exitCode, 0);
    const released = await import(join(previous, "dist/src/model/features/features.js"));
    assert.deepEqual(new Set(baselineFeatures), new Set(released.featureNames));
    assert.deepEqual(pidsOf(await cluster.containersOf("web")), pids);
  });

  it("has workers that a follower names and keeps from promotion, under a leader of the previous release", async () => {
    await at(1).restartAs(previous);
    await untilStates(at(2), "h1 ready reachable");
    await at(3).restartAs(projectRoot);
    await untilStates(at(3), "h3 ready reachable");
    assertRefused(await joinOf(at(5), at(3)), `the node at ${at(5).host.ip}`);
    await at(4).restartAs(outdated);
    await until("the problem", waitMs, async () =>
      refusalOf("node h4").test((await at(3).skep("status")).stdout),
    );
    assertRefused(await at(3).skep("node", "promote", "h4"), "node h4");
    for (const daemon of [at(4), at(1)]) await daemon.restartAs(projectRoot);
    await untilStates(at(1), "h1 ready reachable", "h4 ready worker");
  });

  it("has clients whose deploys are refused, unlike those of the previous release", async () => {
    const compose = "services:\n  web:\n    image: skep-web:1\n";
    const file = join(writeFiles(tempFolder("shop"), { "compose.yaml": compose }), "compose.yaml");
    const deploy = (build: string) => runClient(build, at(1), "deploy", "-f", file, "-p", "shop");
    for (const version of ["0.4.0", "0.5.0"] as const)
      assertRefused(await deploy(await releasedBuild(version)), "skep client.*");
    assert.doesNotMatch(await skep(at(1), "service", "ls"), /shop/);
    const { exitCode, stderr } = await deploy(previous);
    assert.equal(exitCode, 0, stderr);
  });
});
