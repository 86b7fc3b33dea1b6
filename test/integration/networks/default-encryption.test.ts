import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { SwarmJson } from "../../../src/api/wire/swarm.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import {
  docker,
  failed,
  getJson,
  httpGet,
  nodesOf,
  skep,
  swarmInfo,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { capture } from "../../support/fakes/wire.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  createGlobalWeb,
  createOverlay,
  networkTasks,
} from "../../support/networks/network-services.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;
/** Reserved for examples, and routed only between the test hosts. */
const publicIp = ({ host }: TestDaemon) => host.ip.replace(/.*\./, "203.0.113.");
const firewall = (rules: string) =>
  `table ip wall { chain c { type filter hook input priority 0; ${rules}; }; }`;

describe("the encryption of a new swarm", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let first: TestDaemon;
  let second: TestDaemon;
  /** Its host has no WireGuard, neither in the kernel nor as wireguard-go. */
  let bare: TestDaemon;

  const swarmOf = (daemon: TestDaemon) => getJson<SwarmJson>(daemon, "/swarm");
  const tryJoin = async (daemon: TestDaemon, manager: TestDaemon, address = publicIp(daemon)) => {
    const { JoinTokens } = await swarmOf(manager);
    const flags = ["--token", JoinTokens.Worker, "--advertise-addr", address];
    return await daemon.skep("swarm", "join", ...flags, manager.host.ip);
  };
  const joins = async (...args: Parameters<typeof tryJoin>) => {
    const { exitCode, stderr } = await tryJoin(...args);
    assert.equal(exitCode, 0, stderr);
  };
  const refusesJoin = async (daemon: TestDaemon, manager: TestDaemon, reason: RegExp) => {
    const before = (await nodesOf(manager)).length;
    assert.match(failed("join", await tryJoin(daemon, manager)), reason);
    assert.equal((await swarmInfo(daemon)).LocalNodeState, "inactive");
    assert.equal((await nodesOf(manager)).length, before);
  };

  before(async () => {
    const prepare = async (daemon: TestDaemon) => {
      await daemon.host.exec(`ip addr add ${publicIp(daemon)}/24 dev eth0`.split(" "));
      if (daemon.host.name.endsWith("h3")) daemon.prefix = await withoutWireguard(daemon);
    };
    cluster = await TestCluster.create({
      managers: 1,
      spares: 2,
      images: [webImage("1")],
      prepare,
    });
    first = cluster.first;
    second = must(cluster.spares[0], "a second host");
    bare = must(cluster.spares[1], "a third host");
    await skep(first, "swarm", "leave", "--force");
  });
  after(() => cluster?.destroy());

  it("is on with Docker's CLI, without a label that the client did not set", async () => {
    await docker(first, "swarm", "init", "--advertise-addr", publicIp(first));
    await docker(first, "swarm", "update", "--task-history-limit", "3");
    const { Encrypted, Spec } = await swarmOf(first);
    assert.deepEqual([Encrypted, Spec.Labels], [true, {}]);
  });

  it("refuses a join through a firewall that lacks the tunnel's port", async () => {
    await first.host.exec(["nft", firewall("udp dport 51820 drop")]);
    await refusesJoin(second, first, /no UDP passes between .*open 51820\/udp between all nodes/);
    await first.host.exec(["nft", "delete table ip wall"]);
  });

  it("carries no plain text, also if only one side's port is open", async () => {
    await first.host.exec(["nft", firewall("udp dport 51820 ct state new drop")]);
    await joins(second, first);
    await skep(first, "network", "check");
    await createOverlay(cluster, "back");
    await createGlobalWeb(cluster, "web", ["back"]);
    const [here, there] = await networkTasks(cluster, "web", 2, [first, second]);
    const end = await capture(second.host, "not tcp port 2377");
    const url = `http://${there?.addresses["back"]}/?private-query`;
    await until("an answer", waitMs, () => httpGet(here?.pid ?? 0, url).catch(() => undefined));
    await first.host.exec(["bash", "-c", `echo the-end >/dev/udp/${second.host.ip}/9`]);
    assert.ok(!(await end("the-end")).includes("private-query"));
    await first.host.exec(["nft", "delete table ip wall"]);
    await until(
      "the end of the probes' rules",
      waitMs,
      async () => !(await first.host.exec(["nft", "list tables"])).includes("_join"),
    );
  });

  it("keeps services off the tunnel's port", async () => {
    const update = await first.skep("service", "update", "--publish-add", "51820:51820/udp", "web");
    assert.match(failed("update", update), /51820\/udp carries the encrypted traffic/);
  });

  it("refuses a node without WireGuard, until it is turned off, which a forced new swarm keeps", async () => {
    await refusesJoin(bare, first, /need WireGuard.*"skep swarm update --encrypted=false"/);
    await skep(first, "swarm", "update", "--encrypted=false");
    await skep(first, "swarm", "init", "--force-new-cluster");
    const { Encrypted, Spec } = await swarmOf(first);
    assert.deepEqual([Encrypted, Spec.Labels], [undefined, { "skep.encrypted": "false" }]);
    await joins(bare, first);
    for (const daemon of [bare, second]) await skep(daemon, "swarm", "leave");
  });

  it("is required at a public address", async () => {
    const flags = ["swarm", "init", "--advertise-addr", publicIp(bare)];
    const refusal = /need WireGuard.*"skep swarm init --encrypted=false"/;
    assert.match(failed("init", await bare.docker(...flags)), refusal);
    await skep(bare, ...flags, "--encrypted=false");
    await skep(bare, "swarm", "leave", "--force");
  });

  it("is off at a private address without WireGuard, where public nodes need a decision", async () => {
    const { stderr } = await bare.skep("swarm", "init", "--advertise-addr", bare.host.ip);
    assert.match(stderr, /WARNING: the traffic between the nodes of this swarm is not encrypted/);
    await refusesJoin(second, bare, /public address 203\.0\.113\.2.*update --encrypted=false/);
    await joins(second, bare, second.host.ip);
  });

  it("is a problem once a member of such a swarm has a public address, until it is decided", async () => {
    await skep(second, "swarm", "reconnect", "--data-path-addr", publicIp(second));
    const problems = async () => JSON.stringify(await getJson(bare, "/swarm/problems"));
    await until("the problem", waitMs, async () =>
      /not encrypted.*203\.0\.113\.2.*update --encrypted=false/.test(await problems()),
    );
    await skep(bare, "swarm", "update", "--encrypted=false");
    await until("its end", waitMs, async () => !/encrypt/.test(await problems()));
  });
});

/** A prefix for the daemon's command that hides /dev/net/tun, and makes `unshare` fail to create WireGuard devices. */
async function withoutWireguard({ host }: TestDaemon): Promise<string[]> {
  const folder = join(host.stateDir, "bin");
  const unshare = (await runCommand("sh", ["-c", "command -v unshare"])).stdout.trim();
  mkdirSync(folder, { recursive: true });
  const script = `#!/bin/sh\ncase "$*" in *"type wireguard") exit 2 ;; esac\nexec ${unshare} "$@"\n`;
  writeFileSync(join(folder, "unshare"), script, { mode: 0o755 });
  const hide = `mount -t tmpfs none /dev/net; PATH=${folder}:$PATH exec "$0" "$@"`;
  return ["unshare", "-m", "sh", "-c", hide];
}
