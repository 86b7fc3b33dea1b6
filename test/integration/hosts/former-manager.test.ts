import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { makeSshHome, noOwnDaemon } from "../../support/cluster/ssh-hosts.ts";
import { SshServer } from "../../support/cluster/ssh-server.ts";
import {
  failed,
  getJson,
  httpGet,
  joinSwarm,
  skep,
  sorted,
  swarmInfo,
} from "../../support/cluster/test-cluster.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const image = {
  tag: "skep-name:1",
  cmd: ["sh", "-c", "hostname > /index.html; exec httpd -f -p 80 -h /"],
};

describe("two managers that lose their quorum", function () {
  this.timeout(300_000);
  this.bail(true);
  let network: TestNetwork;
  let laptop: TestHost;
  let servers: SshServer[] = [];
  const h = (number: number) => must(servers[number - 1], "a server");
  const idsOn = async (number: number) =>
    (await getJson<{ Id: string }[]>(h(number).daemon, "/containers/json")).map(({ Id }) => Id);

  function addNodes() {
    const HOME = laptop.stateDir;
    const PATH = `${HOME}/bin:${process.env["PATH"]}`;
    const env = { ...noOwnDaemon(HOME), HOME, SKEP_CONFIG: join(HOME, "config"), PATH };
    const words = [
      `--net=/run/netns/${laptop.name}`,
      binaries.skep,
      "node",
      "add",
      h(1).url,
      h(2).url,
    ];
    return tryCommand("nsenter", words, { env, timeoutMs: 250_000 });
  }

  /** Waits until eight requests in a row at h1 are answered, by just these hosts. */
  function untilServedBy(wanted: string) {
    return until(`answers of ${wanted}`, waitMs, async () => {
      const names = new Set<string>();
      for (let count = 0; count < 8; count += 1)
        names.add(
          (await httpGet(laptop, `http://${h(1).daemon.host.ip}:8080/`).catch(() => "none")).trim(),
        );
      return sorted(names).join() === wanted;
    });
  }

  before(async () => {
    network = await createHosts(2);
    const hosts = [...network.hosts];
    laptop = await network.addHost();
    makeSshHome(laptop.stateDir);
    servers = await Promise.all(hosts.map((host) => SshServer.start(host, laptop.stateDir)));
    const archive = await buildTestImage(image);
    for (const { daemon } of servers)
      await daemon.api("POST", "/images/load?quiet=1", archive, waitMs);
    await skep(h(1).daemon, "swarm", "init", "--advertise-addr", h(1).daemon.host.ip);
    await joinSwarm(h(2).daemon, "manager", h(1).daemon);
    const flags =
      "-q --no-resolve-image --name web --mode global -p 8080:80 --stop-signal KILL --restart-delay 15s --hostname {{.Node.Hostname}}";
    await skep(h(1).daemon, "service", "create", ...flags.split(" "), image.tag);
    await untilServedBy("h1,h2");
  });

  after(async () => {
    for (const server of servers) await server.close();
    await network?.destroy();
  });

  it("avoid a crashed task until they have restarted it", async () => {
    const before = await idsOn(1);
    await h(2).shell("systemctl halt-skepd");
    const { State } = await getJson<{ State: { Pid: number } }>(
      h(1).daemon,
      `/containers/${before[0]}/json`,
    );
    assert.ok(State.Pid > 0);
    process.kill(State.Pid, "SIGKILL");
    await untilServedBy("h2");
    await untilServedBy("h1,h2");
    assert.deepEqual(await idsOn(1), before);
  });

  it("let node add say that a forced new cluster has left one behind", async () => {
    await skep(h(1).daemon, "swarm", "init", "--force-new-cluster");
    await h(2).shell("PATH=/usr/bin:$PATH systemctl start skepd");
    await until("the refusal", waitMs, () =>
      swarmInfo(h(2).daemon).then(
        (info) => info.LocalNodeState === "error",
        () => false,
      ),
    );
    assert.match(
      failed("node add", await addNodes()),
      /left behind.*skep swarm leave --force.*No host was changed/s,
    );
    assert.equal((await idsOn(2)).length, 1);
  });

  it("stop that one's task when it is removed, and add it again after it has left", async () => {
    await skep(h(1).daemon, "node", "rm", "--force", "h2");
    await until("no task", waitMs, async () => (await idsOn(2)).length === 0);
    await skep(h(2).daemon, "swarm", "leave", "--force");
    assert.match((await addNodes()).stdout, /h2 is ready/);
  });
});
