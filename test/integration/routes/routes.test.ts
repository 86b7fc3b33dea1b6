import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { join } from "node:path";
import type { RouteListJson } from "../../../src/api/wire/route.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import {
  docker,
  failed,
  getJson,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { proxyFolderOf, type TestHost } from "../../support/cluster/test-hosts.ts";
import { proxyPids, SiteClient, siteImage, siteMounts } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const healthUrl = "http://any.test/.well-known/skep/health";

describe("routes", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let node: TestDaemon;
  let outside: TestHost;
  let client: SiteClient;
  let shared: string;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [siteImage] });
    node = cluster.first;
    outside = await cluster.network.addHost();
    client = new SiteClient(outside, node);
    shared = join(outside.stateDir, "shared");
  });

  after(() => cluster?.destroy());

  const create = (name: string, ...flags: string[]) =>
    node.skep(
      "service",
      "create",
      "-d",
      `--name=${name}`,
      ...siteMounts(shared),
      ...flags,
      "skep-site:1",
    );
  const update = (...flags: string[]) => skep(node, "service", "update", "-d", ...flags, "web");
  const listed = () => getJson<RouteListJson>(node, "/routes");
  const statusOf = async (url: string) => (await client.visit(url)).status;
  const seenBy = async (url: string, options = {}) =>
    JSON.parse((await client.visit(url, options)).body);

  it("leaves a port to the program that has it, says so, and takes it once it is given up", async () => {
    assert.deepEqual(proxyPids(node), [], "no proxy runs without a route");
    const program = node.host.spawn("busybox", ["httpd", "-f", "-p", "443"]);
    await until("the program", waitMs, async () =>
      /:443 /.test(await node.host.exec(["ss", "-ltn"])),
    );
    const routes = ["shop.test:8000", "plain.test:8000,http=serve", "rpc.test:9000,protocol=grpc"];
    const { stderr } = await create(
      "web",
      "--replicas=2",
      ...routes.map((route) => `--route=${route}`),
    );
    const isOld = /version 2\./.test(await node.host.exec(["haproxy", "-v"]));
    assert.equal(/gRPC to rpc\.test can run twice/.test(stderr), isOld, stderr);
    // Without port 443, a redirect would lead to the other program.
    await client.until("http://shop.test/");
    await until("the report", waitMs, async () => (await listed()).Warnings.length > 0);
    const warning = /routes on h1: busybox keeps port 443\/tcp/;
    assert.match((await create("idle", "--replicas=0", "--route=idle.test:8000")).stderr, warning);
    assert.match((await node.skep("system", "doctor")).stdout, /busybox keeps port 443/);
    const socket = await client.websocket("http://shop.test/");
    program.kill();
    const { headers } = await client.until("http://shop.test:80/a?b=c", 308);
    assert.equal(headers.location, "https://shop.test/a?b=c");
    await socket.echo();
    socket.close();
  });

  it("routes by host, wildcard and path, without a reload", async () => {
    await cluster.converged("web", 2);
    await until("the end of the former worker", waitMs, () => proxyPids(node).length === 2);
    const [pids, tasks] = [proxyPids(node), (await tasksOf(node, "web")).length];
    await update("--route-add=*.any.test:8000,http=serve");
    // Effect of compose: routes, x-routes
    const file = join(outside.stateDir, "stack.json");
    const empty = {
      image: "skep-site:1",
      deploy: { replicas: 0 },
      routes: ["Own.any.test/api/:80,http=serve"],
      "x-routes": ["more.test:80,http=serve"],
    };
    writeFileSync(file, JSON.stringify({ services: { empty } }));
    await skep(node, "stack", "deploy", "-d", "-c", file, "other");
    assert.match((await client.until("http://more.test/", 503)).body, /no running task/);
    const wanted = {
      "http://PLAIN.test.:80/x": 200,
      "http://a.any.test/": 200,
      "http://a.b.any.test/": 404,
      "http://any.test/": 404,
      "http://own.any.test/api": 503,
      "http://own.any.test/api/v1?x": 503,
      "http://own.any.test/apix": 404,
      [healthUrl]: 200,
    };
    for (const [url, status] of Object.entries(wanted))
      assert.equal(await statusOf(url), status, url);
    assert.deepEqual([proxyPids(node), (await tasksOf(node, "web")).length], [pids, tasks]);
    assert.match(await skep(node, "route", "ls"), /^shop\.test +web +8000 +2 +1\/1/m);
  });

  it("refuses names that are malformed or taken, and the proxy's ports", async () => {
    const refusals = [
      [["--label=skep.routes=a.test\nbackend x:80"], /the host must be a DNS name/],
      [["--route=more.test/x:80"], /host more\.test belongs to the stack other/],
      [["--route=shop.test:80"], /route shop\.test leads to the service web/],
      [["--publish=80:80"], /port '80' is already in use for routes on h1/],
    ] as const;
    for (const [flags, want] of refusals)
      assert.match(failed("create", await create("bad", ...flags)), want);
  });

  it("tells the task the client's address, which the client cannot forge", async () => {
    const forged = [
      "X-Forwarded-For",
      "x_forwarded_for",
      "X-Real-Ip",
      "Forwarded",
      "X-Forwarded-Ssl",
    ];
    const headers = Object.fromEntries(forged.map((name) => [name, "192.0.2.1"]));
    const seen = (await seenBy("http://plain.test/headers", { headers })).headers;
    assert.doesNotMatch(JSON.stringify(seen), /192\.0\.2\.1/);
    const told = ["for", "proto", "host"].map((name) => seen[`x-forwarded-${name}`]);
    assert.deepEqual(told, [outside.ip, "http", "plain.test"]);
    const overIpv6 = [
      "curl",
      "-s",
      "--noproxy",
      "*",
      "-H",
      "Host: plain.test",
      "http://[::1]/headers",
    ];
    assert.equal(JSON.parse(await node.host.exec(overIpv6)).headers["x-forwarded-for"], "::1");
  });

  it("serves HTTP/2 with TLS, and carries streams and trailers for gRPC", async () => {
    assert.equal(
      JSON.parse((await client.until("https://shop.test/headers")).body).headers[
        "x-forwarded-proto"
      ],
      "https",
    );
    await client.until("https://rpc.test/");
    const createConnection = () => client.connect("https://rpc.test", { protocol: "h2" });
    const session = connectHttp2("https://rpc.test", { createConnection });
    const call = session.request({ ":method": "POST", ":path": "/a.B/C", te: "trailers" });
    const trailers = once(call, "trailers");
    call.write("first");
    assert.equal(String(await once(call, "data")), "first");
    call.end().resume();
    assert.equal((await trailers)[0]["grpc-status"], "0");
    session.destroy();
  });

  it("streams bodies in both directions, and sends no POST twice", async () => {
    const call = client.begin("http://plain.test/echo", { method: "POST" });
    call.write("first");
    const [answer] = await once(call, "response");
    assert.equal(String(await once(answer, "data")), "first");
    await once(call.end(), "close");
    assert.equal((await client.visit("http://plain.test/crash", { method: "POST" })).status, 502);
    assert.equal(readFileSync(join(shared, "posts"), "utf8"), "/crash\n");
  });

  it("keeps a sticky client with its task, also with one that came later", async () => {
    await update("--route-add=sticky.test:8000,sticky,http=serve");
    await client.until("http://sticky.test/");
    await update("--replicas=3");
    const cookies = new Map<string, string>();
    await until("all three tasks", waitMs, async () => {
      const { headers, body } = await client.visit("http://sticky.test/");
      return (
        cookies.set(JSON.parse(body).task, headers["set-cookie"]?.[0]?.split(";")[0] ?? "").size ===
        3
      );
    });
    for (const [task, cookie] of [...cookies, ...cookies].sort(([a], [b]) => a.localeCompare(b))) {
      assert.equal((await seenBy("http://sticky.test/", { headers: { cookie } })).task, task);
    }
  });

  it("admits only allowed clients, however the path is spelled", async () => {
    await update(
      "--route-add=plain.test/admin:8000,http=serve,allow=192.0.2.128/25,allow=2001:db8::/33",
      `--route-add=plain.test/ours:8000,http=serve,allow=${outside.ip}/31`,
    );
    await client.until("http://plain.test/admin", 403);
    const wanted = {
      "/": 200,
      "/ours/x": 200,
      "/administer": 200,
      "/x/../admin": 400,
      "/x/%2e%2e/admin": 400,
      "//x/admin": 400,
      "/\\x/admin": 400,
      "/;%2Fx/admin": 400,
      "/;\\..\\admin": 400,
      "/a;b=c/d//e%2Ff": 200,
    };
    const spellings = [
      "/admin/x",
      "//admin",
      "/%61dmin",
      "/ADMIN",
      "/admin;x=1/y",
      "/admin%2Fx",
      "/\\admin",
    ];
    for (const [path, status] of [
      ...Object.entries(wanted),
      ...spellings.map((spelling) => [spelling, 403]),
    ]) {
      assert.equal(await statusOf(`http://plain.test${path}`), status, String(path));
    }
    const hosts = ["plain.test/ours", "plain.test:1,b.test", "plain.test:@b.test", "b/.any.test"];
    for (const host of hosts) {
      const { status } = await client.visit("http://plain.test/", { headers: { host } });
      // HAProxy 3.0 refuses some of them by itself.
      assert.ok([400, 404].includes(status), `${host}: ${status}`);
    }
  });

  it("takes the client's address from the PROXY protocol, only of the named balancers", async () => {
    const from = (ip: string) => ({
      preface: ip.includes(":")
        ? `PROXY TCP6 ${ip} ::1 1 80\r\n`
        : `PROXY TCP4 ${ip} 192.0.2.2 1 80\r\n`,
    });
    const url = "http://plain.test/admin/headers";
    assert.equal((await client.visit(url, from("192.0.2.200"))).status, 400);
    await skep(node, "swarm", "update", `--route-proxy-protocol=${outside.ip}`);
    const { body } = await client.until(url, 200, from("192.0.2.200"));
    assert.equal(JSON.parse(body).headers["x-forwarded-for"], "192.0.2.200");
    const wanted = {
      "192.0.2.127": 403,
      "2001:db8:7fff::1": 200,
      "2001:db8:8000::1": 403,
      "c000:280::1": 403,
    };
    for (const [ip, status] of Object.entries(wanted)) {
      assert.equal((await client.visit(url, from(ip))).status, status, ip);
    }
    await skep(node, "swarm", "update", "--route-proxy-protocol=off");
    await client.until("http://plain.test/");
  });

  it("runs without privileges, reaches only routed ports, and lets no other task reach those", async () => {
    const pids = proxyPids(node);
    let inspected = 0;
    for (const pid of pids) {
      const look = await tryCommand("sh", [
        "-ec",
        'ls -l "$0/fd"; cat "$0/status"',
        `/proc/${pid}`,
      ]);
      if (look.exitCode !== 0) continue; // The former worker of a reload has ended meanwhile.
      inspected += 1;
      assert.match(look.stdout, /^Uid:(\s+60780){4}$.*^CapEff:\s+0+$/ms);
      assert.ok(
        !look.stdout.includes(node.host.stateDir),
        `it has files of the daemon: ${look.stdout}`,
      );
    }
    assert.ok(inspected >= 2, "the first process and a worker");
    const [first, second] = await cluster.containersOf("web");
    const task = (await tasksOf(node, "web")).find(({ ID }) => ID === first?.taskId);
    const address = task?.NetworksAttachments?.[0]?.Addresses?.[0]?.split("/")[0];
    const reaches = async (pid: number | undefined, uid: number, target: string) => {
      const enter = [`--net=/proc/${pid}/ns/net`, `--setuid=${uid}`];
      const curl = ["curl", "-s", "-m", "20", "--noproxy", "*", `http://${target}/`];
      return (await tryCommand("nsenter", [...enter, ...curl])).exitCode === 0;
    };
    assert.equal(await reaches(pids[0], 60_780, `${address}:8000`), true);
    assert.equal(await reaches(pids[0], 0, `${node.host.ip}:80`), true);
    assert.equal(await reaches(pids[0], 60_780, `${node.host.ip}:80`), false);
    assert.equal(await reaches(second?.pid, 0, `${address}:8000`), false);
  });

  it("keeps the routes through an update by Docker's CLI, which also moves them to another port", async () => {
    const routes = "skep.routes=plain.test:8001,http=serve";
    await docker(
      node,
      "service",
      "update",
      "-d",
      "--replicas=1",
      "--update-order=start-first",
      "web",
    );
    await cluster.converged("web", 1);
    const changes = ["--env-add=PORT=8001", "--env-add=VERSION=2", "--env-add=DELAY_MS=1000"];
    // The restricted paths fall to the open route.
    const labels = [routes, "skep.accept=allow:*"].map((label) => `--label-add=${label}`);
    await docker(node, "service", "update", "-d", ...changes, ...labels, "web");
    // Every answer on the way must be the application's.
    await until(
      "version 2",
      waitMs,
      async () => (await seenBy("http://plain.test/")).version === "2",
    );
    assert.equal(await statusOf("http://shop.test/"), 404);
  });

  it("keeps its connections to a task that has come while it ran", async () => {
    const snmp = `/proc/${proxyPids(node)[0]}/net/snmp`;
    const opened = () => Number(/^Tcp:(?: -?\d+){4} (\d+)/m.exec(readFileSync(snmp, "utf8"))?.[1]);
    await cluster.converged("web", 1);
    const before = opened();
    const curl = ["curl", "-fs", "--noproxy", "*", "-H", "Host: plain.test"];
    await node.host.exec([...curl, `http://${node.host.ip}/?[1-6]`]);
    assert.ok(opened() - before <= 2, `${opened() - before} connections for 6 requests`);
  });

  it("holds back a healthy task that does not listen on its routed port", async () => {
    await create("deaf", "--route=deaf.test:8005", "--health-cmd=true", "--health-interval=1s");
    await until("the task's remark", waitMs, async () =>
      /nothing listens on the routed port 8005/.test(JSON.stringify(await tasksOf(node, "deaf"))),
    );
    await skep(node, "service", "rm", "deaf");
  });

  it("outlives the daemon, and is started again when it dies", async () => {
    await until("the end of former workers", waitMs, () => proxyPids(node).length === 2);
    const pids = proxyPids(node);
    await node.stop();
    assert.equal(await statusOf("http://plain.test/"), 200);
    await node.start();
    await until("the leader", waitMs, async () => (await node.skep("node", "ls")).exitCode === 0);
    await update("--route-add=late.test:8001,http=serve");
    await client.until("http://late.test/");
    assert.deepEqual(proxyPids(node), pids);
    for (const which of [1, 0]) {
      const pid = must(proxyPids(node)[which], "a process of HAProxy");
      process.kill(pid, "SIGKILL");
      await until(
        "a new process",
        waitMs,
        () => proxyPids(node).length === 2 && !proxyPids(node).includes(pid),
      );
      await client.until("http://late.test/");
    }
  });

  it("runs only on nodes with the label, and only while there are routes", async () => {
    const isGone = () => !existsSync(proxyFolderOf(node.host));
    await skep(node, "swarm", "update", "--route-nodes=edge");
    await until("the proxy's end", waitMs, isGone);
    assert.match((await listed()).Warnings.join(), /no node serves routes/);
    await skep(node, "node", "update", "--label-add=edge=true", "h1");
    await client.until("http://late.test/");
    await skep(node, "service", "rm", "web", "idle", "other_empty");
    await until("the proxy's end", waitMs, isGone);
    await assert.rejects(client.visit(healthUrl), /ECONNREFUSED/);
  });

  it("leaves a port to the service that publishes it, and takes it when that is removed", async () => {
    await create("own", "--replicas=0", "--publish=80:8000");
    await create("idle", "--replicas=0", "--route=idle.test:8000");
    await client.until("https://idle.test/", 503);
    await until("the report", waitMs, async () => (await listed()).Warnings.length > 0);
    assert.match((await listed()).Warnings.join(), /the service own keeps port 80/);
    await skep(node, "service", "rm", "own");
    await client.until("http://idle.test/", 308);
    await skep(node, "service", "rm", "idle");
    await until("the proxy's end", waitMs, () => proxyPids(node).length === 0);
  });

  it("says that HAProxy is missing", async () => {
    await node.stop();
    await node.start([
      "unshare",
      "--mount",
      "sh",
      "-c",
      'mount --bind /dev/null /usr/sbin/haproxy && exec "$@"',
      "-",
    ]);
    await until("the leader", waitMs, async () => (await node.skep("node", "ls")).exitCode === 0);
    assert.equal((await create("idle", "--replicas=0", "--route=idle.test:8000")).exitCode, 0);
    await until("the report", waitMs, async () => (await listed()).Warnings.length > 0);
    assert.match(
      (await node.skep("route", "ls")).stderr,
      /haproxy is not installed; run apt-get install/,
    );
    const { exitCode, stderr } = await node.skep("route", "maintenance", "on", "idle.test");
    assert.equal(exitCode, 0);
    assert.match(stderr, /does not have the current routes: the program haproxy is not installed/);
  });
});
