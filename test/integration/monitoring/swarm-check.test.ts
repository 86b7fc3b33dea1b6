import assert from "node:assert/strict";
import { join } from "node:path";
import type { ProblemsJson } from "../../../src/api/wire/problem.ts";
import type { SwarmCheckJson } from "../../../src/api/wire/swarm-check.ts";
import { must } from "../../../src/base/assert.ts";
import { ensureCa, issueServer } from "../../../src/cli/access/api-certificates.ts";
import { lossLines } from "../../../src/client/text/risk-lines.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

describe("skep swarm check", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  /** The manager that does not lead. */
  let second: TestDaemon;

  before(async () => {
    const preparations = [async () => {}, withShortCertificate, withNewKernel];
    cluster = await TestCluster.create({
      managers: 2,
      workers: 1,
      images: [scriptImage],
      prepare: async (daemon) => await preparations.shift()?.(daemon),
    });
    second = cluster.otherManager(cluster.first);
    await cluster.heartbeatEvery("30s");
  });
  after(() => cluster?.destroy());

  const run = (line: string) => skep(second, ...line.split(" "));
  const check = (query = "brief=1") => getJson<SwarmCheckJson>(second, `/swarm/check?${query}`);
  const lossOfFirst = async () => must((await check()).Nodes[0], "the first node").Loss;
  /** Runs the command in a piece of advice. */
  const follow = (advice = "") =>
    run(must(/"skep ([^"]+)"/.exec(advice)?.[1], `a command in: ${advice}`));

  it("has the API's certificate as a problem until its advice is followed", async () => {
    const { exitCode, stdout } = await cluster.first.skep("status");
    assert.equal(exitCode, 1);
    assert.match(stdout, /expiry +warning .* the API's certificate of node h2 expires at/);
    assert.match(await run("swarm check h2"), /Expiring:\n +certificate +the API's/);
    await follow(stdout);
    await second.stop();
    await second.start();
    await until(
      "no problem",
      90_000,
      async () => (await getJson<ProblemsJson>(second, "/swarm/problems")).Problems.length === 0,
    );
  });

  it("has the findings of a worker's doctor, and its need of a reboot", async () => {
    const { Nodes }: SwarmCheckJson = JSON.parse(await run("swarm check --format json"));
    assert.match(JSON.stringify(Nodes[2]?.Findings), /"doctor".*selinux-enabled.*on h3: correct/);
    assert.equal(Nodes[2]?.NeedsReboot, true);
    assert.match(Nodes[2]?.Findings[0]?.Text ?? "", /needs a reboot: its kernel .* was updated/);
    assert.doesNotMatch(JSON.stringify(Nodes[0]), /selinux-enabled/);
  });

  it("names risks that are no problems, and its commands mend them", async () => {
    for (const name of ["h2", "h3"]) await run(`node update --availability drain ${name}`);
    await run(
      `service create -d --no-resolve-image --name web --replicas 2 --stop-signal SIGKILL ${scriptImage.tag} sleep 1000`,
    );
    await cluster.converged("web", 2, { timeoutMs: 90_000 });
    assert.match(await run("status"), /No problems found/);
    const text = await run("swarm check");
    assert.match(text, /If h1 is lost:\n +quorum .*\n.*\n +service +service web stays down/);
    assert.match(text, /Node h3 now:\n +availability +it is drained/);
    await follow((await lossOfFirst()).Unplaced[0]?.Remedy);
    const { Pauses, Unplaced, Quorum } = await lossOfFirst();
    assert.deepEqual([Pauses[0]?.Resumes, Unplaced], [true, []]);
    await follow(Pauses[0]?.Remedy);
    await follow(Quorum?.Remedy);
    await until("no risk", 90_000, async () =>
      (await check()).Nodes.every(({ Loss }) => lossLines(Loss).length === 0),
    );
  });

  it("refuses an unknown node", async () => {
    const { status, body } = await second.api("GET", "/swarm/check?node=no-such");
    assert.equal(status, 404);
    assert.match(JSON.stringify(body), /node no-such not found/);
  });
});

async function withShortCertificate(daemon: TestDaemon): Promise<void> {
  const folder = join(daemon.host.stateDir, "tls");
  await ensureCa(folder);
  await issueServer(folder, ["api.test", daemon.host.ip], 13);
  const flags =
    '--tlsverify --tlscacert "$0/ca.pem" --tlscert "$0/server.pem" --tlskey "$0/server-key.pem"';
  daemon.prefix = ["sh", "-c", `exec "$@" -H tcp://127.0.0.1:2376 ${flags}`, folder];
}

// Only the daemon sees this /boot. Its doctor objects to the option.
async function withNewKernel(daemon: TestDaemon): Promise<void> {
  const script =
    'mount -t tmpfs tmpfs /boot; touch "/boot/vmlinuz-$(uname -r)"; exec "$@" --selinux-enabled';
  daemon.prefix = ["unshare", "-m", "sh", "-ec", script, "sh"];
}
