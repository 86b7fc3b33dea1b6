import assert from "node:assert/strict";
import type { NetworkCheckJson } from "../../../src/api/wire/network-check.ts";
import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { probeTargets } from "../../../src/overlay/probes/probe-targets.ts";
import { failed, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  createGlobalWeb,
  createOverlay,
  networkTasks,
} from "../../support/networks/network-services.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { until } from "../../support/until.ts";

describe("skep network check", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let worker: TestDaemon;

  /** Makes the worker drop the packets that match, and no others. */
  const drop = (match: string): Promise<string> =>
    worker.host.exec(
      ["nft", "-f", "-"],
      `table ip fault\ndelete table ip fault
      table ip fault { chain in { type filter hook prerouting priority -500; ${match} drop; }; }`,
    );
  const problemsOf = async (network: string): Promise<string> => {
    const { status, body } = await cluster.first.api("POST", `/networks/check?network=${network}`);
    assert.equal(status, 200, JSON.stringify(body));
    return (body as NetworkCheckJson).Problems.map(
      ({ Problem, Remedy }) => `${Problem} ${Remedy}`,
    ).join("\n");
  };

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [webImage("1")],
      isPlain: true,
    });
    worker = must(cluster.workers[0], "the worker");
    await createOverlay(cluster, "back");
    await createOverlay(cluster, "secure", { encrypted: "" });
    await createGlobalWeb(cluster, "web", ["back", "secure"]);
    await networkTasks(cluster, "web");
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("shows the figures of hosts and of every network in a sound cluster", async () => {
    const output = await until("a check without problems", 60_000, async () => {
      const { exitCode, stdout } = await cluster.first.skep("network", "check");
      return exitCode === 0 && stdout;
    });
    for (const [network, mtu] of Object.entries({
      ".hosts.": 1500,
      ".vxlan.": 1450,
      back: 1450,
      secure: 1370,
    })) {
      assert.match(output, new RegExp(`^h1 - h2 +${network} +2 +0% +[\\d.]+ ms +${mtu}$`, "m"));
    }
    assert.match(output, /No problems found/);
  });

  it("names a blocked port, and fails", async () => {
    await drop("udp dport 51820");
    const output = failed("the check", await cluster.first.skep("network", "check"));
    assert.match(
      output,
      /encrypted networks seems blocked between h1 and h2.*\n +Open 51820\/udp of h1/,
    );
    assert.doesNotMatch(output, /4789/);
  });

  it("measures an MTU that is too small", async () => {
    await drop("ip protocol != tcp ip length > 1400");
    assert.match(await problemsOf("back"), /more than 1400 bytes .* MTU is 1500.*LINK mtu 1400/);
  });

  it("finds that TCP fails where echo requests pass, as with wrong checksums", async () => {
    // The protocol of the inner packet is 39 bytes behind the start of the UDP header.
    await drop("udp dport 4789 @th,312,8 6");
    assert.match(
      await problemsOf("back"),
      /^On overlay networks, echo requests pass between h1 and h2, but TCP does not.*ethtool -K[^\n]*$/,
    );
  });

  it("measures loss", async () => {
    await drop("udp dport 4789 numgen inc mod 5 0");
    assert.match(
      await problemsOf("back"),
      /On network back, \d+ % of the requests between h1 and h2/,
    );
  });

  it("finds a wrong route", async () => {
    const [from, to] = await networkTasks(cluster, "web");
    const route = `ip route add ${to?.addresses["back"]} dev eth2`;
    await cluster.first.host.exec([
      "nsenter",
      `--net=/proc/${from?.pid}/ns/net`,
      ...route.split(" "),
    ]);
    assert.match(
      await problemsOf("back"),
      /route from container web\S+ on h1 .* uses the link eth2/,
    );
  });

  it("probes over IPv6 too", async () => {
    for (const [at, { host }] of cluster.members.entries()) {
      await host.exec(`ip addr add fd77::${at + 1}/64 dev eth0 nodad`.split(" "));
    }
    const deps = { clock: systemClock, random: seededRandom(1) };
    const [result] = await probeTargets(
      `/run/netns/${worker.host.name}`,
      "fd77::2",
      ["fd77::1"],
      deps,
    );
    assert.deepEqual([result?.received, result?.pathMtu], [20, 1500]);
  });

  it("refuses unknown and local networks, and a worker", async () => {
    const refusal = async (daemon: TestDaemon, network: string): Promise<string> =>
      JSON.stringify(await daemon.api("POST", `/networks/check?network=${network}`));
    assert.match(await refusal(cluster.first, "nosuch"), /404.*network nosuch not found/);
    assert.match(await refusal(cluster.first, "bridge"), /400.*name an overlay network/);
    assert.match(await refusal(worker, ""), /503.*not a swarm manager/);
  });
});
