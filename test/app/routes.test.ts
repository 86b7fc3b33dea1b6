import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { must } from "../../src/base/assert.ts";
import { OutsideCa } from "../support/certificates/site-certificates.ts";
import { nodeIdOf, serviceOf, skep, TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { proxyPids, SiteClient, siteImage, siteMounts } from "../support/routes/sites.ts";
import { until } from "../support/until.ts";
import { cutPower, hostnameOf, switchOn } from "./host-faults.ts";
import { RouteLoad } from "./route-load.ts";

const waitMs = 180_000;
const perSecond = 500;
const replicas = 3;

// The application has no health check, needs a moment until it listens, and ends at once at its stop signal.
describe("a routed service under 500 requests a second with keep-alive, and 500 without", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let outside: TestHost;
  let shared: string;
  /** Visitors use the manager and the first worker. The second worker is going to die. */
  let clients: SiteClient[];
  let loads: RouteLoad[] = [];
  let websockets: Awaited<ReturnType<SiteClient["websocket"]>>[] = [];

  const worker = (index: number): TestDaemon => must(cluster.workers[index], "a worker");
  const run = (...args: string[]) => skep(cluster.first, ...args);
  const create = (...flags: string[]) =>
    run("service", "create", "-d", ...siteMounts(shared), ...flags, "skep-site:1");
  const everywhere = (url: string, status = 200) =>
    Promise.all(clients.map((client) => client.until(url, status)));

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 2, images: [siteImage] });
    await cluster.heartbeatEvery("60s");
    outside = await cluster.network.addHost();
    shared = join(outside.stateDir, "shared");
    clients = [cluster.first, worker(0)].map((node) => new SiteClient(outside, node));
    await create(
      ...["--name=web", `--replicas=${replicas}`, "--env=DELAY_MS=500"],
      ...["--update-monitor=1s", "--rollback-monitor=1s"],
      ...["--route=shop.test:8000", "--route=plain.test:8000,http=serve"],
    );
    await create("--name=chat", "--constraint=node.role==manager", "--route=chat.test:8000");
    await cluster.converged("web", replicas, { timeoutMs: waitMs });
    for (const host of ["shop.test", "chat.test"]) await everywhere(`https://${host}/`);
    websockets = await Promise.all(clients.map((client) => client.websocket("https://chat.test/")));
    loads = [
      new RouteLoad(clients, "https://shop.test/", perSecond, true),
      new RouteLoad(clients, "http://plain.test/", perSecond, false),
    ];
  });

  after(async () => {
    for (const load of loads) load.stop();
    for (const websocket of websockets) websocket.close();
    await cluster?.destroy();
  });

  /** Runs the event, lets further requests follow it, and resolves with the reasons of all that were lost. */
  async function lostBy(event: () => Promise<unknown>): Promise<string[]> {
    await event();
    const wanted = loads.map(({ answered }) => answered + perSecond / 2);
    const isServed = () => loads.every(({ answered }, index) => answered > (wanted[index] ?? 0));
    await until("further answers", waitMs, isServed, 100);
    await Promise.all(websockets.map((websocket) => websocket.echo()));
    return (await Promise.all(loads.map((load) => load.take()))).flat();
  }

  /** Waits until the service has just so many containers, and no update is under way. */
  async function settled(count: number, updateState?: string): Promise<void> {
    const isSettled = async () =>
      (!updateState ||
        (await serviceOf(cluster.first, "web")).UpdateStatus?.State === updateState) &&
      (await cluster.containersOf("web")).length === count;
    await cluster.converged("web", count, { timeoutMs: waitMs });
    await until(`${count} containers`, waitMs, isSettled, 500);
  }

  async function issuerAt(client: SiteClient): Promise<unknown> {
    const socket = client.connect("https://shop.test") as TLSSocket;
    await once(socket, "secureConnect");
    const { issuer } = socket.getPeerCertificate();
    socket.destroy();
    return issuer.CN;
  }

  const events: Record<string, () => Promise<unknown>> = {
    async "a new route"() {
      await create("--name=new", "--replicas=0", "--route=new.test:8000");
      await everywhere("https://new.test/", 503);
    },
    async "a new route that takes a reload"() {
      await run("service", "update", "-d", "--route-add=sticky.test:8000,sticky", "web");
      await everywhere("https://sticky.test/");
      // The former worker still has the websocket while the next events change the tasks.
      await until("one former worker", waitMs, () => proxyPids(cluster.first).length === 3);
    },
    async "a new certificate"() {
      const { cert, key } = new OutsideCa().issue({ names: ["shop.test"] });
      const file = join(outside.stateDir, "shop.pem");
      writeFileSync(file, cert + key);
      await run("secret", "create", "--label=skep.certificate=true", "shop", file);
      for (const client of clients) {
        await until(
          "the certificate",
          waitMs,
          async () => (await issuerAt(client)) === "outside",
          200,
        );
      }
    },
    async "an update"() {
      await run("service", "update", "-d", "--env-add=VERSION=2", "web");
      await settled(replicas, "completed");
      for (const { body } of await everywhere("https://shop.test/")) assert.match(body, /"2"/);
    },
    async "a rollback"() {
      await run("service", "rollback", "-d", "web");
      await settled(replicas, "rollback_completed");
    },
    async scaling() {
      for (const count of [1, replicas]) {
        await run("service", "scale", "-d", `web=${count}`);
        await settled(count);
      }
    },
    async "a restart of the daemons, the leader's too"() {
      for (const node of [worker(0), cluster.first]) {
        await node.stop(node === cluster.first ? "SIGTERM" : "SIGKILL");
        await node.start();
      }
      const isBack = async () => (await cluster.first.skep("node", "ls")).exitCode === 0;
      await until("the leader", waitMs, isBack, 500);
      await run("service", "update", "-d", "--route-add=late.test:8000", "new");
      await everywhere("https://late.test/", 503);
    },
    async "a drain of a node that visitors use"() {
      await run("node", "update", "--availability=drain", hostnameOf(worker(0)));
      const isEmpty = async () => (await cluster.containersOf("web", [worker(0)])).length === 0;
      await until("an empty node", waitMs, isEmpty, 500);
      await settled(replicas);
    },
  };
  for (const [name, event] of Object.entries(events)) {
    it(`loses no request and no websocket in ${name}`, async () => {
      assert.deepEqual(await lostBy(event), []);
    });
  }

  it("loses at most 3 s of a dead node's share", async () => {
    const share = (await cluster.containersOf("web", [worker(1)])).length / replicas;
    assert.ok(share > 0 && share < 1);
    const lost = await lostBy(async () => {
      const verdict = new RegExp(`${await nodeIdOf(worker(1))}.*verdict\\W+silent`);
      await cutPower(worker(1));
      for (const { logFile, host } of [cluster.first, worker(0)]) {
        const isOut = () => verdict.test(readFileSync(logFile, "utf8"));
        await until(`the notice of ${host.name}`, waitMs, isOut, 200);
      }
    });
    assert.ok(lost.length <= 3 * loads.length * perSecond * share, `${lost.length} were lost`);
    assert.deepEqual(await lostBy(async () => {}), []);
  });

  it("has run each POST that was answered, and none twice", () => {
    for (const load of loads) load.stop();
    const run = readFileSync(join(shared, "posts"), "utf8").trim().split("\n");
    const distinct = new Set(run);
    assert.equal(run.length, distinct.size);
    const posted = loads.flatMap((load) => load.posted);
    assert.ok(posted.length > 100);
    assert.deepEqual(
      posted.filter((path) => !distinct.has(path)),
      [],
    );
  });

  it("serves again on a node that has rebooted", async () => {
    await switchOn(worker(1));
    const client = new SiteClient(outside, worker(1));
    await client.until("https://chat.test/");
    assert.equal(await issuerAt(client), "outside");
  });
});
