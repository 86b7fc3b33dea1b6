import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect as connectHttp2, constants } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { HandshakeSweeper } from "../../../src/platform/sites/worker/proxy/haproxy/handshakes.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { TestBrowser } from "../../support/console/test-browser.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";
import { until } from "../../support/until.ts";
import { FaultyTask } from "./proxy-faults/faulty-task.ts";
import { outerAddress, startOuterProxy } from "./proxy-faults/outer-proxy.ts";

const waitMs = 60_000;
const protocols = ["--http1.1", "--http2"];
const routes =
  "a.test:8000,http2=on;one.test:8000,http2=off;default.test:8000;localhost:8000,http=serve,http2=on;h2.test:9000,protocol=h2c;inner.test:8000,allow=127.0.0.7;outer.test:8000,allow=127.0.0.2";
const manySubnets = Array.from({ length: 120 }, (_, index) => `2001:db8:${index + 1}::/48`);
const settings = {
  trustedProxies: [...manySubnets, `${outerAddress}/32`, "127.0.0.3/32"],
  headerBytesMax: 65_536,
};

let folder: string;
let proxy: PlainProxy;
let task: FaultyTask;
let browser: TestBrowser;

/** The arguments of curl for several requests, which share a connection if they can. Each prints "|STATUS|". */
function curlArgs(requests: readonly string[][], ip = "127.0.0.1"): string[] {
  const { http, https } = proxy.ports;
  const common = ["-sk", "-m120", "--noproxy", "*", "-w", "|%{http_code}|"];
  const targets = ["--connect-to", `:80:${ip}:${http}`, "--connect-to", `:443:${ip}:${https}`];
  return requests.flatMap((request) => ["--next", ...common, ...targets, ...request]).slice(1);
}

/** The outcome of the last request. */
async function curl(requests: readonly string[][], ip?: string) {
  const { stdout, exitCode } = await tryCommand("curl", curlArgs(requests, ip));
  const [body = "", status] = stdout.split("|").slice(-3);
  return { body, status: Number(status), exitCode };
}

const afterGet = (protocol: string, url: string, ...flags: string[]) => [
  [protocol, new URL(url).origin],
  [protocol, url, ...flags],
];

async function openHttp2() {
  const options = { servername: "a.test", rejectUnauthorized: false };
  const session = connectHttp2(`https://127.0.0.1:${proxy.ports.https}`, options);
  await once(session, "remoteSettings");
  return session.on("error", () => {});
}

describe("the proxy's configuration", function () {
  this.timeout(600_000);
  let network: TestNetwork;
  const host = () => must(network.hosts[0], "a host");

  before(async () => {
    network = await createHosts(1);
    folder = host().stateDir;
    task = new FaultyTask(host());
    browser = await TestBrowser.launch();
    writeFileSync(join(folder, "large"), Buffer.alloc(500_000));
  });
  beforeEach(() => {
    task.runs = 0;
  });
  after(async () => {
    task?.close();
    await browser?.close();
    await network?.destroy();
  });

  for (const version of haproxyVersions) {
    describe(`in HAProxy ${version}`, () => {
      before(async () => {
        proxy = await startPlainProxy(host(), { version, routes, settings });
        await proxy.change(`${routes};late.test:8001,http2=on;*.one.test:8000,http2=off`);
      });
      after(() => proxy?.stop());

      for (const protocol of protocols)
        describe(`for curl ${protocol}`, () => checkRequests(protocol));
      checkConnections(version);
      describe("for a client that stalls", checkStalls);
      describe("for gRPC", () => checkGrpc(version));
      describe("behind nginx", checkOuterProxy);
    });
  }
});

function checkRequests(protocol: string): void {
  const large = () => ["--data-binary", `@${join(folder, "large")}`];

  it("runs a request once, and answers 502, if its task closes without an answer", async () => {
    for (const [url = "", ...flags] of [
      ["https://a.test/close", "-da=1"],
      ["https://a.test/reset", "-da=1"],
      ["https://a.test/close", "-XDELETE"],
      ["https://a.test/close", "-XPATCH", ...large()],
      ["https://late.test/close", "-da=1"],
      ["https://h2.test/close", "-da=1"],
    ]) {
      task.runs = 0;
      const { status } = await curl(afterGet(protocol, url, ...flags));
      assert.deepEqual([status, task.runs], [502, 1], `${url} ${flags}`);
    }
  });

  it("sends no POST on a connection whose keep-alive may end", async () => {
    for (const site of ["https://a.test", "https://late.test"]) {
      const post = [protocol, `${site}/expired`];
      const requests = [
        [protocol, site],
        [...post, "-da=1"],
        [...post, ...large()],
        [...post, "-da=1"],
      ];
      assert.equal((await curl(requests)).status, 200);
    }
    assert.deepEqual([task.runs, task.dropped], [6, 0]);
  });

  it("closes the task's connection when the client leaves", async () => {
    for (const flags of [[], ["-da=1"]]) {
      for (const path of ["hang", "pause"]) {
        const args = curlArgs(afterGet(protocol, `https://a.test/${path}`, ...flags));
        const client = spawn("curl", args, { stdio: "ignore" });
        await until("the request", waitMs, () => task.waiting === 1);
        client.kill();
        await until(`the end of ${path} ${flags}`, waitMs, () => task.waiting === 0);
      }
    }
  });

  it("passes headers of the configured size", async () => {
    const cookie = `a=${"x".repeat(55_000)}`;
    const more = Array.from({ length: 150 }, (_, index) => `-HX-${index}: 1`);
    const { body } = await curl(
      afterGet(protocol, "https://a.test/", "-da=1", `-HCookie: ${cookie}`, ...more),
    );
    assert.equal(JSON.parse(body).cookie, cookie);
  });

  it("answers a client that names no host in its handshake", async () => {
    const health = await curl([[protocol, "https://127.0.0.1/.well-known/skep/health"]]);
    const site = await curl([[protocol, "https://127.0.0.1/", "-HHost: a.test"]]);
    const unknown = await curl([[protocol, "https://unknown.test/"]]);
    assert.deepEqual([health.status, site.status, unknown.status], [200, 200, 404]);
  });
}

function checkConnections(version: string): void {
  it("runs Chromium's POST once, by HTTP/1.1 and 2", async () => {
    for (const [scheme, port] of Object.entries(proxy.ports)) {
      const page = await browser.open(`${scheme}://localhost:${port}/`, {
        ignoreHTTPSErrors: true,
      });
      const outcome = await page.evaluate(`fetch("/").then((first) => first.text())
        .then(() => fetch("/close", { method: "POST", body: "a=1" }))
        .then(({ status }) => [status, performance.getEntriesByType("navigation")[0].nextHopProtocol])`);
      assert.deepEqual(outcome, [502, scheme === "http" ? "http/1.1" : "h2"]);
      await page.close();
    }
    assert.equal(task.runs, 2);
  });

  it("shows that an answer has broken off; with http2=on only from 3.0 on", async () => {
    for (const request of [
      ["--http1.1", "https://a.test/break"],
      ["--http2", "https://default.test/break"],
      ["--http2", "https://one.test/break"],
      ["--http2", "https://late.one.test/break"],
      ...(version === "2.6" ? [] : [["--http2", "https://a.test/break"]]),
    ]) {
      // These are curl's codes for a partial body, and for a stream that was reset.
      assert.match(String((await curl([request])).exitCode), /^(18|92)$/, request.join(" "));
    }
  });

  if (version !== "2.6") {
    it("answers 502 to a large upload whose task closes without reading it", async () => {
      writeFileSync(join(folder, "huge"), Buffer.alloc(20_000_000));
      const flags = ["-HExpect:", "--data-binary", `@${join(folder, "huge")}`];
      for (const protocol of protocols) {
        task.runs = 0;
        const { status } = await curl(afterGet(protocol, "https://default.test/unread", ...flags));
        assert.deepEqual([status, task.runs], [502, 1], protocol);
      }
    });
  }

  it("passes a POST to itself at most once, and counts it once for its task", async () => {
    await sendHaproxyCommand(proxy.socketPath, "clear counters all");
    await curl(Array(5).fill(["--http2", "https://a.test/", "-da=1"]));
    const rows = (await sendHaproxyCommand(proxy.socketPath, "show stat"))
      .split("\n")
      .map((row) => row.split(","));
    const total = (server: string) =>
      rows.reduce((sum, row) => sum + (row[1] === server ? Number(row[7]) : 0), 0);
    assert.deepEqual([total("current"), total("t:8000")], [version === "2.6" ? 5 : 0, 5]);
  });

  it("streams a POST in both directions", async () => {
    const session = await openHttp2();
    for (const site of ["a.test", "h2.test"]) {
      const call = session.request({ ":method": "POST", ":authority": site, ":path": "/echo" });
      for (const piece of ["first", "second"]) {
        call.write(piece);
        assert.equal(String(await once(call, "data")), piece);
      }
      await once(call.end().resume(), "end");
    }
    session.destroy();
  });

  it("lets a client of HTTP/2 send more in a round trip than TCP does", async () => {
    const session = await openHttp2();
    assert.ok((session.remoteSettings.initialWindowSize ?? 0) > 6 * 2 ** 20);
    session.destroy();
  });

  it("closes its idle connections to tasks, also while their client stays", async () => {
    const session = await openHttp2();
    for (const site of ["a.test", "late.test", "h2.test"]) {
      await once(session.request({ ":authority": site }).resume(), "end");
    }
    await until("their end", waitMs, () => task.connections.size === 0);
    session.destroy();
  });

  // Later versions do it by themselves, after 30 s.
  if (version !== "2.6") return;
  it("ends connections that stay in their handshake, and no others", async () => {
    const session = await openHttp2();
    const silent = ["", "\x16\x03\x01"].map((start) => {
      const socket = connect(proxy.ports.https, "127.0.0.1").on("error", () => {});
      socket.write(start);
      return socket.resume();
    });
    const sweeper = new HandshakeSweeper();
    await until("their end", waitMs, async () => {
      await sweeper.sweep(proxy.socketPath, proxy.pid);
      return silent.every(({ closed }) => closed);
    });
    const [headers] = await once(session.request({ ":authority": "a.test" }), "response");
    assert.equal(headers[":status"], 200);
    session.destroy();
  });
}

function checkStalls(): void {
  const post = { ":method": "POST", ":authority": "a.test", ":path": "/echo" };
  /** A request that begins later has been answered, and no other has reached the task. */
  const assertNoneRuns = async () => {
    const { status } = await curl([["https://a.test/", "-da=1"]]);
    assert.deepEqual([status, task.runs], [200, 1]);
  };

  for (const [name, start, rest] of [
    ["with a length", "Content-Length: 7\r\n\r\na=1", "&b=2"],
    ["that expects 100", "Expect: 100-continue\r\nContent-Length: 7\r\n\r\n", "a=1&b=2"],
    ["in chunks", "Transfer-Encoding: chunked\r\n\r\n7\r\na=1", "&b=2\r\n0\r\n\r\n"],
  ] as const) {
    it(`holds a form ${name} until it is complete`, async () => {
      let answer = "";
      const socket = connect(proxy.ports.http, "127.0.0.1").on("data", (data) => {
        answer += data;
      });
      await once(socket, "connect");
      socket.write(
        `POST /echo HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/x-www-form-urlencoded\r\n${start}`,
      );
      await assertNoneRuns();
      assert.equal(answer.includes("100 Continue"), start.startsWith("Expect"));
      socket.write(rest);
      await until("the answer", waitMs, () => answer.includes("a=1&b=2"));
      socket.destroy();
    });
  }

  it("holds a small body by HTTP/2", async () => {
    const session = await openHttp2();
    const call = session.request({ ...post, "content-length": 2 });
    await new Promise((resolve) => call.write("{", resolve));
    await assertNoneRuns();
    assert.equal(String(await once(call.end("}"), "data")), "{}");
    session.destroy();
  });

  it("passes on a large upload and a call of gRPC from their first bytes", async () => {
    const session = await openHttp2();
    for (const headers of [
      { "content-length": 100_000 },
      { "content-length": 100, ":authority": "h2.test", "content-type": "application/grpc+proto" },
    ]) {
      const call = session.request({ ...post, ...headers }).on("error", () => {});
      call.write("first");
      assert.equal(String(await once(call, "data")), "first");
    }
    session.destroy();
  });
}

function checkGrpc(version: string): void {
  const call = { ":method": "POST", ":authority": "h2.test", "content-type": "application/grpc" };

  it("passes on the status of a stream that its task ends early, as the last frame", async () => {
    const session = await openHttp2();
    const stream = session.request({ ...call, ":path": "/refuse" }).on("error", () => {});
    stream.write("first");
    const [headers, flags] = await once(stream, "response");
    assert.deepEqual([headers["grpc-status"], flags & constants.NGHTTP2_FLAG_END_STREAM], ["5", 1]);
    session.destroy();
  });

  if (version === "2.6") return;
  it("answers 502 if the task closes, since clients repeat a call whose stream is refused", async () => {
    const session = await openHttp2();
    const send = (path: string) =>
      session
        .request({ ...call, ":path": path })
        .end("a")
        .resume();
    await once(send("/echo"), "close");
    const [headers] = await once(send("/close"), "response");
    assert.deepEqual([headers[":status"], task.runs], [502, 2]);
    session.destroy();
  });
}

function checkOuterProxy(): void {
  let stop: () => Promise<unknown>;
  before(async () => {
    stop = await startOuterProxy(folder, proxy);
  });
  after(() => stop?.());

  const told = ({ body }: { body: string }) =>
    ["for", "proto", "port"].map((name) => JSON.parse(body)[`x-forwarded-${name}`]);

  for (const inner of ["http", "https"]) {
    const visit = (from: string, ...flags: string[]) =>
      curl([["--interface", from, `-HX-Inner: ${inner}`, ...flags]], outerAddress);

    it(`takes the client's address and scheme from a request by ${inner}`, async () => {
      const forged = "-HX-Forwarded-For: 127.0.0.7";
      assert.deepEqual(told(await visit("127.0.0.7", "https://inner.test/")), [
        "127.0.0.7",
        "https",
        "443",
      ]);
      assert.deepEqual(told(await visit("127.0.0.8", "https://a.test/", forged, "-da=1")), [
        "127.0.0.8",
        "https",
        "443",
      ]);
      assert.deepEqual(told(await visit("127.0.0.9", "http://localhost/")), [
        "127.0.0.9",
        "http",
        "80",
      ]);
      assert.equal((await visit("127.0.0.8", "http://a.test/")).status, 308);
      assert.equal((await visit("127.0.0.8", "https://inner.test/", forged)).status, 403);
      assert.equal((await visit("127.0.0.8", "https://outer.test/")).status, 403);
    });

    it(`follows a chain of trusted proxies by ${inner}, as far as it has addresses`, async () => {
      for (const [list, want] of Object.entries({
        "192.0.2.1, 192.0.2.2": "192.0.2.2",
        "192.0.2.1, 2001:db8::1, 2001:db8:120::5": "2001:db8::1",
        "192.0.2.1:4711": "192.0.2.1",
        "192.0.2.1, unknown": "127.0.0.3",
      })) {
        assert.equal(
          told(await visit("127.0.0.3", "https://a.test/", `-HX-Forwarded-For: ${list}`))[0],
          want,
        );
      }
    });
  }

  it("believes nobody else", async () => {
    const forged = ["-HX-Forwarded-For: 127.0.0.7", "-HX-Forwarded-Proto: https", "-da=1"];
    const visit = (url: string) => curl(afterGet("--http1.1", url, ...forged));
    assert.deepEqual(told(await visit("http://localhost/")), ["127.0.0.1", "http", "80"]);
    assert.equal((await visit("http://a.test/")).status, 308);
    assert.equal((await visit("https://inner.test/")).status, 403);
  });
}
