import assert from "node:assert/strict";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { writeContexts } from "../../../src/client/connection/contexts.ts";
import { makeSshHome, noOwnDaemon } from "../../support/cluster/ssh-hosts.ts";
import { SshServer } from "../../support/cluster/ssh-server.ts";
import {
  getJson,
  nodesOf,
  skep,
  sorted,
  swarmInfo,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { binaries } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 180_000;
const closePort = (verdict: string) =>
  `nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in iifname eth0 tcp dport 2377 ${verdict}'`;
const openPort = "nft delete table inet wall";

// Each case continues with what the one before has left.
describe("the events in the life of a host", function () {
  this.timeout(600_000);
  this.bail(true);
  let network: TestNetwork;
  let laptop: TestHost;
  let servers: SshServer[] = [];
  const h = (number: number) => must(servers[number - 1], "a server");

  /** Asserts the exit code, and resolves with all output. Each `config` is another laptop's. */
  async function run(wantedCode: number, line: string, config = "first"): Promise<string> {
    const HOME = laptop.stateDir;
    const env = {
      ...noOwnDaemon(HOME),
      HOME,
      SKEP_CONFIG: join(HOME, config),
      PATH: `${HOME}/bin:${process.env["PATH"]}`,
    };
    const words = [`--net=/run/netns/${laptop.name}`, binaries.skep, ...line.split(" ")];
    const { exitCode, stdout, stderr } = await tryCommand("nsenter", words, {
      env,
      timeoutMs: 500_000,
    });
    if (process.env["SKEP_TEST_TRANSCRIPT"]) process.stdout.write(`$ ${line}\n${stdout}${stderr}`);
    assert.equal(exitCode, wantedCode, stdout + stderr);
    return stdout + stderr;
  }

  async function standing(by = h(2)): Promise<string> {
    const rows = (await nodesOf(by.daemon)).map(({ Description, Spec }) =>
      [
        Description.Hostname,
        Spec.Role,
        Spec.Availability,
        ...Object.keys(Spec.Labels).filter((key) => key !== "skep.ssh"),
      ].join(" "),
    );
    return sorted(rows).join(", ");
  }

  const volume = async (name: string) =>
    (await getJson<ClusterVolumeJson[]>(h(2).daemon, `/swarm/volumes/${name}`))[0];
  const create = (name: string, ...flags: string[]) =>
    skep(
      h(2).daemon,
      "service",
      "create",
      "-q",
      "--no-resolve-image",
      "--stop-signal=KILL",
      "--update-monitor=1ms",
      "--name",
      name,
      ...flags,
      "skep-web:1",
    );

  before(async () => {
    network = await createHosts(4);
    const hosts = [...network.hosts];
    laptop = await network.addHost();
    makeSshHome(laptop.stateDir);
    servers = await Promise.all(hosts.map((host) => SshServer.start(host, laptop.stateDir)));
    const image = await buildTestImage(webImage("1"));
    for (const { daemon } of servers)
      await daemon.api("POST", "/images/load?quiet=1", image, waitMs);
  });

  after(async () => {
    for (const server of servers) await server.close();
    await network?.destroy();
  });

  it("keeps the last manager, but reboots and unlocks it", async () => {
    await run(0, `node add --no-encrypted ${h(1).url} ${h(2).url}`);
    assert.match(
      await run(1, "node retire --force h1"),
      /last manager.*\n.*promote.*\nNothing was changed/,
    );
    await skep(h(1).daemon, "swarm", "update", "--autolock");
    assert.match(await run(0, "node reboot h1"), /only manager/);
    assert.equal(await standing(h(1)), "h1 manager active, h2 worker active");
  });

  it("finds the closed port of a new or promoted manager before any change", async () => {
    for (const [number, verdict] of [
      [3, "drop"],
      [2, "reject with tcp reset"],
    ] as const) {
      await h(number).shell(closePort(verdict));
      const want = new RegExp(
        `cannot reach the manager .*\\.${number}:2377[^]*No host was changed`,
      );
      assert.match(await run(1, `node add ${h(3).url}`), want);
      await h(number).shell(openPort);
    }
  });

  it("has three managers with the third host", async () => {
    await run(0, `node add ${h(3).url}`);
    assert.equal(await standing(), "h1 manager active, h2 manager active, h3 manager active");
  });

  it("stops at a host that does not come back, and continues from another laptop", async () => {
    await skep(h(2).daemon, "node", "update", "--label-add=disk=ssd", "h1");
    await Promise.all([
      create("web", "--replicas=3"),
      create("db", "--constraint=node.labels.disk==ssd", "--mount=source=rows,target=/rows"),
    ]);
    await skep(h(2).daemon, "node", "update", "--availability=pause", "h3");
    h(3).comesBack = false;
    assert.match(
      await run(1, "node reboot --timeout 30s h3"),
      /has not come back[\s\S]*Not finished: h3/,
    );
    assert.match(await run(1, "node reboot h2"), /reboot of h3 is not finished/);
    assert.match(await run(1, "node retire --force h2"), /no quorum/);
    await h(3).boot();
    await run(0, `-H ${h(2).url} node reboot h3`, "second");
    assert.equal(h(3).reboots, 1);
    assert.equal(await standing(), "h1 manager active disk, h2 manager active, h3 manager pause");
    await skep(h(2).daemon, "node", "update", "--availability=active", "h3");
  });

  it("reboots the hosts that need it, and spreads the replicas", async () => {
    for (const number of [1, 2]) await h(number).shell("touch /run/reboot-required");
    assert.match(await run(0, "node reboot --if-needed"), /db pauses until h1 is back/);
    assert.deepEqual(
      servers.map(({ reboots }) => reboots),
      [2, 1, 1, 0],
    );
    const running = (await tasksOf(h(2).daemon, "web")).filter(
      ({ DesiredState }) => DesiredState === "running",
    );
    assert.equal(new Set(running.map(({ NodeID }) => NodeID)).size, 3);
    assert.equal(await standing(), "h1 manager active disk, h2 manager active, h3 manager active");
  });

  it("leaves an address of another swarm alone, and keeps a dead host's volume", async () => {
    await h(1).installAnew();
    // This is a context as 0.4.0 has written it.
    const known = { shop: { host: `${h(1).url}/var/run/skep.sock`, description: "" } };
    await writeContexts(join(laptop.stateDir, "old/contexts.json"), { current: "shop", known });
    assert.match(await run(1, `node add ${h(1).url}`, "old"), /no new one is founded/);
    await skep(h(1).daemon, "swarm", "init");
    assert.match(await run(1, "node reboot h1"), /belongs to another swarm or node/);
    assert.match(await run(1, "node retire h1"), /volume backups rows[\s\S]*Nothing was changed/);
    const refused = await run(1, `node add ${h(1).url}`);
    assert.match(refused, /node of another swarm/);
    assert.doesNotMatch(refused, /leave --force/);
    await skep(h(1).daemon, "swarm", "leave", "--force");
  });

  it("puts a host that was installed anew in its former place, also without a context", async () => {
    const output = await run(0, `node add ${servers.map(({ url }) => url).join(" ")}`, "second");
    assert.match(output, /in its former place[\s\S]*"skep volume use rows h1 --empty"/);
    assert.equal(
      await standing(),
      "h1 manager active disk, h2 manager active, h3 manager active, h4 worker active",
    );
    await run(0, "volume use rows h1 --empty");
    await until(
      "the database",
      waitMs,
      async () =>
        (await h(2).daemon.skep("service", "exec", "db", "sh", "-c", "echo kept >/rows/1"))
          .exitCode === 0,
    );
  });

  it("retires the context's host once its volume can leave", async () => {
    await create("gone", "--constraint=node.hostname==h1", "--mount=source=idle,target=/idle");
    await skep(h(2).daemon, "service", "rm", "gone");
    assert.match(
      await run(1, "node retire h1"),
      /volume rows .*no node can take it[\s\S]*Nothing was changed/,
    );
    assert.match(
      await run(1, "node reboot --move-volumes h1"),
      /volume rows .*no node can take it[\s\S]*No host was rebooted/,
    );
    await skep(h(2).daemon, "node", "update", "--label-add=disk=ssd", "h2");
    assert.match(
      await run(0, "node retire h1"),
      /These logs go with h1[\s\S]*h4 will take the vote[\s\S]*h1 is retired/,
    );
    assert.equal(await standing(), "h2 manager active disk, h3 manager active, h4 manager active");
    assert.equal((await swarmInfo(h(1).daemon)).LocalNodeState, "inactive");
    assert.match(await run(0, "service exec db cat /rows/1"), /^kept$/m);
    assert.match((await volume("idle"))?.Hostname ?? "", /^h[2-4]$/);
    await skep(h(2).daemon, "volume", "move", "idle", "h3");
  });

  it("retires a dead host, and reboots one of two managers", async () => {
    await h(3).shell("touch /run/rebooting");
    await until("the end of h3", waitMs, async () =>
      (await nodesOf(h(2).daemon).catch(() => [])).some(({ Status }) => Status.State === "down"),
    );
    assert.match(
      await run(0, "node retire --force h3"),
      /h3 is retired[\s\S]*volume idle[\s\S]*will have 2 managers/,
    );
    assert.match(await run(0, "node reboot h4"), /leaving its vote/);
    assert.equal(await standing(), "h2 manager active disk, h4 manager active");
  });

  it("remembers a chosen number of managers, and lets the doctor name a dropped port", async () => {
    await run(0, `node add --managers 2 ${h(2).url}`);
    assert.match(await run(0, `node add ${h(1).url}`, "second"), /h1 is ready as a worker/);
    await h(1).shell(closePort("drop"));
    await skep(h(2).daemon, "node", "promote", "h1");
    await until("the doctor's finding", waitMs, async () =>
      /refuses 2377\/tcp[\s\S]*open 2377\/tcp/.test(
        (await h(1).daemon.skep("system", "doctor")).stdout,
      ),
    );
  });
});
