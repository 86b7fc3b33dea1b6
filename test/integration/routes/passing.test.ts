import assert from "node:assert/strict";
import { once } from "node:events";
import { connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { peerPorts } from "../../../src/platform/sites/worker/proxy/plans/peer-failover.ts";
import { nodeIdOf, serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { assertAllAnswered, startRequestLoad } from "../../support/routes/request-load.ts";
import { proxyPids, SiteClient, siteImage, siteMounts } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const healthUrl = "http://any.test/.well-known/skep/health";

describe("a proxy that cannot serve a request itself", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let edge: TestDaemon;
  let home: TestDaemon;
  let outside: TestHost;
  let client: SiteClient;

  const dropVxlan = (match = "") =>
    edge.host.exec(
      ["nft", "-f", "-"],
      `table inet cut { chain c { type filter hook input priority 0; ${match} udp dport 4789 drop; }; }`,
    );

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 2,
      images: [siteImage],
      isPlain: true,
    });
    [edge, home] = [must(cluster.workers[0], "a worker"), must(cluster.workers[1], "another")];
    outside = await cluster.network.addHost();
    client = new SiteClient(outside, edge);
    const flags = [
      "--name=web",
      "--route=shop.test:8000,http=serve",
      "--route=rpc.test:9000,protocol=grpc",
      "--update-order=start-first",
      `--constraint=node.id==${await nodeIdOf(home)}`,
      ...siteMounts(join(outside.stateDir, "shared")),
    ];
    await skep(cluster.first, "service", "create", "-d", ...flags, "skep-site:1");
    for (const node of cluster.members)
      await new SiteClient(outside, node).until("http://shop.test/");
  });
  after(() => cluster?.destroy());

  it("is not fooled by a task that poses as another proxy", async () => {
    const task = must((await cluster.containersOf("web"))[0], "the task");
    const inside = (pid: unknown, ...command: string[]) =>
      tryCommand("nsenter", [`--net=/proc/${pid}/ns/net`, ...command]);
    const { stdout } = await inside(
      proxyPids(edge)[0],
      "ip",
      "-4",
      "addr",
      "show",
      "type",
      "bridge",
    );
    const url = `http://${must(/inet ([\d.]+)/.exec(stdout)?.[1], "its address")}:${peerPorts.https}/`;
    const curl = [
      "curl",
      "-sfm30",
      "--noproxy",
      "*",
      "--haproxy-protocol",
      "-HHost:shop.test",
      url,
    ];
    assert.equal((await inside(proxyPids(home)[0], ...curl)).exitCode, 0);
    assert.equal((await inside(task.pid, ...curl)).exitCode, 7);
  });

  it("passes it on while its path to the only task is broken", async () => {
    await dropVxlan(`ip saddr ${home.host.ip}`);
    await client.until("http://shop.test/");
    assert.equal((await client.visit(healthUrl)).status, 200);
  });

  it("fails its health check while it reaches no other node", async () => {
    await dropVxlan();
    await client.until(healthUrl, 503);
    assert.equal((await new SiteClient(outside, cluster.first).visit(healthUrl)).status, 200);
    await edge.host.heal();
    await client.until(healthUrl);
    await client.until("http://shop.test/");
  });

  it("loses none when it misses an update, because its daemon is frozen", async () => {
    const load = startRequestLoad(
      `/run/netns/${outside.name}`,
      `http://${edge.host.ip}/`,
      10,
      150,
      "shop.test",
    );
    edge.signal("SIGSTOP");
    const route = "--route-add=closed.test:8000,allow=192.0.2.0/24";
    await skep(cluster.first, "service", "update", "-d", "--force", route, "web");
    await until(
      "the update",
      waitMs,
      async () => (await serviceOf(cluster.first, "web")).UpdateStatus?.State === "completed",
    );
    const result = await load.stop();
    assertAllAnswered(result);
    assert.equal(Object.keys(result.bodies).length, 2, "both tasks have answered");
  });

  it("keeps the client's address, scheme and protocol, and obeys routes that it does not know", async () => {
    const forged = { method: "POST", headers: { "x-forwarded-for": "192.0.2.1" } };
    for (const scheme of ["http", "https"]) {
      const { headers } = JSON.parse(
        (await client.visit(`${scheme}://shop.test/headers`, forged)).body,
      );
      assert.deepEqual(
        [headers["x-forwarded-for"], headers["x-forwarded-proto"]],
        [outside.ip, scheme],
      );
    }
    assert.equal((await client.visit("https://closed.test/", forged)).status, 403);
    const socket = await client.websocket("https://shop.test/");
    await socket.echo();
    socket.close();
    const createConnection = () => client.connect("https://rpc.test", { protocol: "h2" });
    const session = connectHttp2("https://rpc.test", { createConnection });
    const call = session.request({ ":method": "POST", "content-type": "application/grpc" });
    const [trailers] = await once(call.end("a").resume(), "trailers").finally(() =>
      session.close(),
    );
    assert.equal(trailers["grpc-status"], "0");
  });

  it("fails its health check without its daemon too, but not because the manager is gone", async () => {
    await cluster.first.host.die();
    await dropVxlan();
    await client.until(healthUrl, 503);
    assert.equal((await new SiteClient(outside, home).visit(healthUrl)).status, 200);
    await edge.host.heal();
    await client.until(healthUrl);
  });
});
