import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { Pebble } from "../support/certificates/pebble.ts";
import { skep, TestCluster, tasksOf } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { Reader } from "../support/manual/reader.ts";
import { DeployProject } from "../support/projects/deploy-project.ts";
import { until } from "../support/until.ts";

const page = "docs/guides/troubleshooting.md";
const site = "shop.example.com";
const image = "skep-guide:1";
const deploy = "deploy --resolve-image never";

// Each case stages its symptom on what the one before has left.
describe(`${page}, typed as it stands`, function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let reader: Reader;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 3,
      images: [{ tag: image, files: { "www/index.html": "shop" } }],
      prepare: smallDisk,
    });
    const { first, managers } = cluster;
    shop = new DeployProject(first, "shop", { "compose.yaml": composeFile(8000) });
    await shop.skep(deploy);
    const names = managers.flatMap(({ host }, index): [string, string][] => [
      [`host${index + 1}`, `h${index + 1}`],
      [`192.0.2.${index + 1}`, host.ip],
    ]);
    const machine = { host: first.host, env: { SKEP_HOST: `unix://${first.socket}` } };
    reader = new Reader(page, { "": machine }, [...names, ["host…", "h…"]]);
  });

  after(() => cluster?.destroy());

  const manager = (number: number) => must(cluster.managers[number - 1], `host ${number}`);

  async function statusOf(name: string): Promise<string> {
    const curl = `curl -sk -m 10 --noproxy * -o /dev/null -w %{http_code} --connect-to ::${manager(2).host.ip}:`;
    return await cluster.first.host.exec([...curl.split(" "), `https://${name}/`]);
  }

  it("brings a site back whose database was stopped", async () => {
    await shop.skep("stop db");
    await reader.follow("The site is down");
  });

  it("explains the answers of a site about which `skep status` says nothing", async () => {
    assert.equal(await statusOf("www.example.com"), "404");
    for (const [cause, wayOut] of [
      [`route maintenance on ${site}`, `route maintenance off ${site}`],
      ["stack stop shop", "stack start shop"],
    ] as const) {
      await shop.skep(cause);
      await until("status 503", 60_000, async () => (await statusOf(site)) === "503");
      await shop.skep(wayOut);
      await until("status 200", 60_000, async () => (await statusOf(site)) === "200");
    }
  });

  it("ends a deploy that hangs, so that its correction can be deployed", async () => {
    shop.write({ "compose.yaml": composeFile(8080) });
    await shop.skep(`${deploy} --detach`);
    await reader.follow("A deploy hangs");
    shop.write({ "compose.yaml": composeFile(8000) });
    assert.match(await shop.skep(deploy), /is serving/);
  });

  it("runs the health check of a task that is still starting", async () => {
    await skep(
      cluster.first,
      "service",
      "create",
      "--detach",
      "--name=slow",
      "--stop-signal=KILL",
      "--health-cmd=ls /ready",
      "--health-start-period=10m",
      image,
      "sleep",
      "9999",
    );
    const { ID } = await until("a starting task", 60_000, async () =>
      (await tasksOf(cluster.first, "slow")).find(({ Status }) => Status.State === "starting"),
    );
    await until("the check's output", 60_000, async () =>
      /No such file/.test((await shop.run(`service exec ${ID.slice(0, 12)} ls /ready`)).stderr),
    );
    await shop.skep("service rm slow");
  });

  it("gets a pending task to run", async () => {
    const flags = "--name report --constraint node.labels.disk==ssd --stop-signal KILL";
    await shop.skep(`service create --detach ${flags} ${image} sleep 9999`);
    await reader.follow("A task is pending");
  });

  it("gets a leader back", async () => {
    await Promise.all([manager(2).stop("SIGKILL"), manager(3).stop("SIGKILL")]);
    await reader.follow("There is no leader", {
      "skep node ls": async () => {
        assert.equal(await statusOf(site), "200");
        await manager(2).start();
      },
    });
    await manager(3).start();
  });

  it("makes a name resolve", () => reader.follow("A name does not resolve"));

  it("frees a full disk", async () => {
    await cluster.converged("shop_web", 2, { timeoutMs: 120_000 });
    assert.match(
      await shop.skep("service exec web.1 dd if=/dev/zero of=/export bs=1M", 1),
      /No space left/,
    );
    await reader.follow("A disk is full");
  });

  it("gets a certificate", async () => {
    const nodes = cluster.managers.map(({ host }) => host);
    const pebble = await Pebble.on(await cluster.network.addHost(), nodes);
    await shop.skep(`swarm acme set --agree-terms ${pebble.flags.join(" ")}`);
    reader.substitute("acme-v02.api.letsencrypt.org", `${pebble.host.ip}:14000`);
    await reader.follow("A certificate is missing", {
      "skep swarm acme retry": () => pebble.point(site, nodes),
    });
  });

  it("has no other commands", () => assert.deepEqual(reader.unread, []));
});

async function smallDisk({ host }: TestDaemon): Promise<void> {
  const options = ["-t", "tmpfs", "-o", "size=300m,X-mount.mkdir"];
  await runCommand("mount", [...options, "small", join(host.stateDir, "d")]);
}

/** The web server listens on `port`, and exits when it cannot reach the database. */
function composeFile(port: number): string {
  const serve = (listen: number) => `trap exit TERM; httpd -f -p ${listen} -h /www &`;
  const watch =
    "while nc db 5432 </dev/null; do sleep 1; done; echo cannot connect to db:5432; exit 1";
  const web = {
    image,
    command: ["sh", "-c", `${serve(port)} ${watch}`],
    depends_on: ["db"],
    "x-routes": [`${site}:8000`],
    deploy: {
      replicas: 2,
      update_config: { order: "start-first", monitor: "1s" },
      restart_policy: { delay: "2s" },
    },
  };
  const db = { image, command: ["sh", "-c", `${serve(5432)} wait`] };
  return JSON.stringify({ services: { web, db } });
}
