import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, createServer, type RequestOptions, request, type Server } from "node:http";
import { connect as connectHttp2, constants } from "node:http2";
import { connect } from "node:net";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { RequestRow } from "../../../src/gen/skep/RequestRow.ts";
import type { RouteCount } from "../../../src/gen/skep/RouteCount.ts";
import { addOutcomes, noOutcomes } from "../../../src/platform/sites/model/route-outcomes.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import {
  droppedText,
  parseAccessLine,
} from "../../../src/platform/sites/worker/proxy/plans/access-log.ts";
import { quotaCommand } from "../../../src/platform/sites/worker/proxy/plans/request-log.ts";
import { PathHistory } from "../../../src/platform/sites/worker/traffic/path-history.ts";
import { RouteWatch } from "../../../src/platform/sites/worker/traffic/requests/route-watch.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";
import { until } from "../../support/until.ts";

const waitMs = 30_000;
const longPath = "/long".repeat(20);
const routes = [
  ...["a.test", "busy.test", "busy.test/quiet", "whole.test", `*.w.test${longPath}`].map(
    (name) => `${name}:8000`,
  ),
  "h2.test:8000,http2=on",
  "hang.test:8000,slow=200ms",
  "guard.test:8000,deny=192.0.2.9,rate=2/h",
]
  .map((route) => `${route},http=serve`)
  .join(";");

/** The counts of each row that are not 0. */
function summed(rows: readonly RequestRow[]) {
  return Object.fromEntries(
    rows.map(({ name, sumMs: _sum, maxMs: _max, ...counts }) => [
      name,
      Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0)),
    ]),
  );
}

for (const version of haproxyVersions) {
  describe(`the requests that HAProxy ${version} logs`, function () {
    this.timeout(600_000);
    const agent = new Agent({ keepAlive: true });
    const counts: RouteCount[] = [];
    const dropped: string[] = [];
    let network: TestNetwork;
    let host: TestHost;
    let task: Server;
    let proxy: PlainProxy;
    let watch: RouteWatch;

    const begin = (site: string, path: string, more: RequestOptions = {}) => {
      const headers = { host: site, "x-forwarded-for": "192.0.2.1", ...more.headers };
      const options = { host: "127.0.0.1", port: proxy.ports.http, agent, path, ...more, headers };
      return request(options)
        .on("error", () => {})
        .end();
    };
    const visit = async (...args: Parameters<typeof begin>) => {
      const [answer] = await once(begin(...args), "response");
      await answer.toArray();
    };
    const from = (address: string) => ({ headers: { "x-forwarded-for": address } });
    const topOf = (route: string, requests: number) =>
      until(
        `${requests} requests of ${route}`,
        waitMs,
        async () => {
          const top = await watch.top({ routes: [{ serviceId: "s", route }], seconds: 600 });
          return Number(top.total?.requests) >= requests && top;
        },
        100,
      );
    const reported = async (route: string, field: "late" | "requests") => {
      await watch.poll();
      return counts.reduce((sum, count) => sum + (count.route === route ? count[field] : 0), 0);
    };
    const start = async (hasAccessLog: boolean) => {
      const settings = { trustedProxies: ["127.0.0.1/32"] };
      proxy = await startPlainProxy(host, { version, routes, settings, hasAccessLog });
      await watch.poll();
    };

    before(async () => {
      network = await createHosts(1);
      host = must(network.hosts[0], "a host");
      task = createServer(({ url, socket }, answer) => {
        if (url === "/close") socket.destroy();
        else if (url === "/stream") answer.write("first");
        else if (url === "/slow") setTimeout(() => answer.end(), 300);
        else if (url !== "/hang")
          answer.writeHead(Number(/^\/s(\d+)/.exec(url ?? "")?.[1] ?? 200)).end();
      })
        .on("upgrade", (_, socket) =>
          socket
            .on("error", () => {})
            .end("HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n"),
        )
        .listen({ fd: bindInNamespace(`/run/netns/${host.name}`, "tcp", "127.0.0.1", 8000) });
      watch = new RouteWatch({
        clock: systemClock,
        sinceMs: 0,
        history: new PathHistory({
          folder: join(host.stateDir, "paths"),
          clock: systemClock,
          log: silentLogger,
        }),
        routes: () => proxy.assigned,
        proxy: () => ({
          socketPath: proxy.socketPath,
          ask: (line) => sendHaproxyCommand(proxy.socketPath, line),
          tcpCounters: () => undefined,
        }),
        onDropped: ({ route }, request) => dropped.push(droppedText(route, request)),
        send: (report) => counts.push(...report.routes),
      });
      await start(false);
    });
    after(async () => {
      agent.destroy();
      watch?.stop();
      await proxy?.stop();
      task?.close();
      await network?.destroy();
    });

    it("are all of a quiet route, each once, with the real client and without the query", async () => {
      await visit("a.test", "/item/4711?token=secret");
      await visit("A.test:80", "/item/12", from("2001:db8::1"));
      for (const path of ["/slow", "/s500", "/s404"]) await visit("a.test", path);
      for (const path of ["/pay", "/close"]) await visit("a.test", path, { method: "POST" });
      const headers = { connection: "upgrade", upgrade: "echo" };
      (await once(begin("a.test", "/socket", { headers }), "upgrade"))[1].destroy();
      const { clients, paths, isSampled } = await topOf("a.test", 8);
      const one = { requests: 1, timed: 1 };
      assert.deepEqual(summed(paths), {
        "GET /item/*": { requests: 2, timed: 2 },
        "GET /slow": one,
        "GET /s500": { ...one, errors: 1 },
        "GET /s404": { ...one, clientErrors: 1 },
        "POST /pay": one,
        "POST /close": { ...one, errors: 1 },
        "GET /socket": { requests: 1 },
      });
      assert.deepEqual(
        [Object.keys(summed(clients)), isSampled],
        [["192.0.2.1", "2001:db8::1"], false],
      );
      assert.ok(Number(paths.find(({ name }) => name === "GET /slow")?.maxMs) >= 290);
      await visit("x.w.test", `${longPath}/x`);
      await topOf(`*.w.test${longPath}`, 1);
    });

    it("show refused and limited clients, which have no latency", async () => {
      await visit("guard.test", "/", from("192.0.2.9"));
      for (let n = 0; n < 5; n += 1) await visit("guard.test", "/");
      assert.deepEqual(summed((await topOf("guard.test", 6)).clients), {
        "192.0.2.9": { requests: 1, refused: 1 },
        "192.0.2.1": { requests: 5, limited: 3, timed: 2 },
      });
    });

    it("count a request as late while it hangs, and once, but not an open stream", async () => {
      const stream = begin("hang.test", "/stream");
      await once(stream, "response");
      const hanging = begin("hang.test", "/hang");
      const want = { "GET /hang": { requests: 1, unanswered: 1, timed: 1 } };
      assert.deepEqual(summed((await topOf("hang.test", 1)).paths), want);
      await until(
        "the late request",
        waitMs,
        async () => (await reported("hang.test", "late")) > 0,
        200,
      );
      hanging.destroy();
      await until(
        "its end",
        waitMs,
        async () => (await reported("hang.test", "requests")) > 0,
        200,
      );
      assert.equal(await reported("hang.test", "late"), 1);
      stream.destroy();
      const { paths } = await topOf("hang.test", 2);
      assert.deepEqual(summed(paths), { ...want, "GET /stream": { requests: 1, timed: 1 } });
    });

    it("are a weighted sample of a busy route, which leaves its quiet neighbour exact", async () => {
      await sendHaproxyCommand(proxy.socketPath, quotaCommand(100));
      for (const site of ["whole.test", "busy.test"]) {
        const get = `GET / HTTP/1.1\r\nHost: ${site}\r\n`;
        const socket = connect(proxy.ports.http, "127.0.0.1");
        socket.write(`${`${get}\r\n`.repeat(1_499)}${get}Connection: close\r\n\r\n`);
        await socket.toArray();
      }
      for (let n = 0; n < 7; n += 1) await visit("busy.test", "/quiet");
      const quiet = await topOf("busy.test/quiet", 7);
      assert.deepEqual([quiet.total?.requests, quiet.isSampled], [7, false]);
      for (const site of ["whole.test", "busy.test"]) {
        // The standard deviation is at most 180.
        const { total, isSampled } = await topOf(site, 1);
        assert.ok(
          isSampled && Math.abs(Number(total?.requests) - 1_500) < 750,
          `${total?.requests}`,
        );
      }
    });

    it("go on with the next process, and beside an access log", async () => {
      await proxy.stop();
      await start(true);
      await visit("a.test", "/logged?q=1");
      assert.equal(summed((await topOf("a.test", 9)).paths)["GET /logged"]?.["requests"], 1);
      const [line = ""] = (await sendHaproxyCommand(proxy.socketPath, "show events access")).split(
        "\n",
      );
      assert.match(
        parseAccessLine(Buffer.from(line))?.text ?? line,
        /^a\.test 192\.0\.2\.1 .*"GET \/logged\?q=1 /,
      );
    });

    it("include those by HTTP/2 that get no answer, each once", async () => {
      const session = connectHttp2(`https://127.0.0.1:${proxy.ports.https}`, {
        servername: "h2.test",
        rejectUnauthorized: false,
      });
      const get = (path: string) =>
        session
          .request({ ":authority": "h2.test", ":path": path, "user-agent": path })
          .on("error", () => {})
          .resume();
      try {
        for (const path of ["/", "/close", "/s500"])
          await new Promise((resolve) => get(path).on("close", resolve));
        const hanging = get("/hang");
        await once(task, "request");
        hanging.close(constants.NGHTTP2_CANCEL);
        await until(
          "all four",
          waitMs,
          async () => (await reported("h2.test", "requests")) >= 4,
          200,
        );
      } finally {
        session.destroy();
      }
      const lines = (await sendHaproxyCommand(proxy.socketPath, "show events access")).split("\n");
      const texts = [
        ...lines.map((line) => parseAccessLine(Buffer.from(line))?.text ?? ""),
        ...dropped,
      ];
      assert.deepEqual(
        texts
          .flatMap(
            (text) =>
              /^h2\.test 127\.0\.0\.1 .*"GET ([/\w]+)[^"]*" (\d+)/.exec(text)?.slice(1).join(" ") ??
              [],
          )
          .sort(),
        ["/ 200", "/close 502", "/hang 499", "/s500 500"],
      );
      const sum = noOutcomes();
      for (const { route, outcomes } of counts)
        if (route === "h2.test" && outcomes) addOutcomes(sum, outcomes);
      assert.deepEqual([sum.good, sum.failed, Object.values(sum.byClient)], [1, 2, [1, 1]]);
    });
  });
}
