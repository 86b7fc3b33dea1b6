import assert from "node:assert/strict";
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, type RequestOptions, request } from "node:http";
import { buffer, text } from "node:stream/consumers";
import { createGunzip, gunzipSync } from "node:zlib";
import { must } from "../../../src/base/assert.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { sendHaproxyCommand } from "../../../src/platform/sites/worker/proxy/haproxy/send-command.ts";
import {
  countsCommand,
  readCounts,
  readRows,
} from "../../../src/platform/sites/worker/traffic/read-counts.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";
import { until } from "../../support/until.ts";

const routes = [
  "deny.test:80,deny=192.0.2.0/25,deny=2001:db8:1::/48,deny=127.0.0.9",
  "both.test:80,allow=192.0.2.0/24,deny=192.0.2.7",
  "rate.test:80,rate=2/h",
  "second.test:80,rate=1/s",
  "login.test:80,rate=2/h,login=staff",
  "paths.test:80",
  "paths.test/login:80,rate=3/h,deny=192.0.2.7,strip",
  "zip.test:80,compress,sticky",
  "open.test:80",
]
  .map((route) => `${route},http=serve`)
  .join(";");
const settings = { trustedProxies: ["127.0.0.1/32"], acmeThumbprint: "print" };
const body = "All work and no play.\n".repeat(200);

for (const version of haproxyVersions) {
  describe(`deny, rate and compress on HAProxy ${version}`, function () {
    this.timeout(300_000);
    let network: TestNetwork;
    let proxy: PlainProxy;
    const agent = new Agent({ keepAlive: true });
    // It answers with the headers that the query names.
    const task = createServer(({ url = "" }, answer) => {
      answer.writeHead(200, Object.fromEntries(new URLSearchParams(url.split("?")[1])));
      if (url.startsWith("/stream")) answer.write("data: first\n\n");
      else answer.end(body);
    });

    before(async () => {
      network = await createHosts(1);
      const host = must(network.hosts[0], "a host");
      task.listen({ fd: bindInNamespace(`/run/netns/${host.name}`, "tcp", "127.0.0.1", 80) });
      proxy = await startPlainProxy(host, { version, routes, settings });
    });

    after(async () => {
      agent.destroy();
      task.close().closeAllConnections();
      await proxy?.stop();
      await network?.destroy();
    });

    function send(name: string, more: object, options: RequestOptions = {}) {
      const [, host, path] = /^([^/]+)(.*)$/.exec(name) ?? [];
      const target = { host: "127.0.0.1", port: proxy.ports.http, path, agent };
      return new Promise<IncomingMessage>((resolve, reject) => {
        request({ ...target, headers: { host, ...more }, ...options }, resolve)
          .on("error", reject)
          .end();
      });
    }

    /** The statuses of one request for each value of X-Forwarded-For, which spaces separate. */
    async function statuses(name: string, clients: string, options?: RequestOptions) {
      const found = [];
      for (const client of clients.split(" ")) {
        const answer = await send(name, { "x-forwarded-for": client }, options);
        await text(answer);
        found.push(answer.statusCode);
      }
      return found.join(" ");
    }

    const stranger = { localAddress: "127.0.0.9" };
    const rows: [
      does: string,
      name: string,
      clients: string,
      want: string,
      options?: RequestOptions,
    ][] = [
      [
        "deny a subnet of IPv4",
        "deny.test",
        "192.0.2.127 ::ffff:192.0.2.1 192.0.2.128",
        "403 403 200",
      ],
      ["deny a subnet of IPv6", "deny.test", "2001:db8:1:f::1 2001:db8:2::1", "403 200"],
      [
        "go by the proxy's own entry",
        "deny.test",
        "10.0.0.1,192.0.2.1 192.0.2.1,10.0.0.1",
        "403 200",
      ],
      ["deny whatever a stranger claims", "deny.test", "10.0.0.1", "403", stranger],
      ["deny among the allowed", "both.test", "192.0.2.7 192.0.2.8 10.0.0.1", "403 200 403"],
      ["leave a single route's odd paths alone", "deny.test//a", "10.0.0.1", "200"],
      ["deny other spellings of a path", "paths.test/%4cogin", "192.0.2.7", "403"],
      ["spare the host's other routes", "paths.test/a", "192.0.2.7", "200"],
      ["spare challenges", "deny.test/.well-known/acme-challenge/a", "192.0.2.1", "200"],
      [
        "count no challenges",
        "rate.test/.well-known/acme-challenge/a",
        "::2 ::2 ::2",
        "200 200 200",
      ],
      [
        "count each client",
        "rate.test",
        "10.0.0.1 ::ffff:10.0.0.1 10.0.0.1 ::ffff:10.0.0.2",
        "200 200 429 200",
      ],
      [
        "count a /64 as one",
        "rate.test",
        "fd00::1 fd00::2 fd00::3 fd00:0:0:1::1",
        "200 200 429 200",
      ],
      [
        "count whatever a stranger claims",
        "rate.test",
        "10.1.0.1 10.1.0.2 10.1.0.3",
        "200 200 429",
        stranger,
      ],
      [
        "count a POST once",
        "rate.test",
        "10.2.0.1 10.2.0.1 10.2.0.1",
        "200 200 429",
        { method: "POST" },
      ],
      ["count failed logins, by route", "login.test", "10.0.0.1 10.0.0.1 10.0.0.1", "401 401 429"],
    ];
    for (const [does, name, clients, want, options] of rows) {
      it(does, async () => assert.equal(await statuses(name, clients, options), want));
    }

    it("count all spellings of a path together, and say when to come back", async () => {
      for (const path of ["login", "LOGIN", "%6cogin"])
        assert.equal(await statuses(`paths.test/${path}`, "10.3.0.1"), "200");
      assert.equal(await statuses("paths.test/Login", "10.3.0.1"), "429");
      const answer = (await send("paths.test/login", { "x-forwarded-for": "10.3.0.1" })).resume();
      assert.deepEqual([answer.statusCode, answer.headers["retry-after"]], [429, "3600"]);
    });

    it("admit a client again that never pauses", async () => {
      for (const want of ["429", "200"]) {
        await until(want, 30_000, async () => (await statuses("second.test", "10.4.0.1")) === want);
      }
    });

    it("keep refusals out of the counts by which releases are judged", async () => {
      await sendHaproxyCommand(proxy.socketPath, countsCommand);
      assert.equal(await statuses("rate.test", "10.5.0.1 10.5.0.1 10.5.0.1"), "200 200 429");
      assert.equal(await statuses("deny.test", "192.0.2.1"), "403");
      const { services } = readCounts(
        readRows(await sendHaproxyCommand(proxy.socketPath, countsCommand), () => "s"),
      );
      assert.deepEqual(
        services.map(({ requests, errors }) => [requests, errors]),
        [[2, 0]],
      );
    });

    it("change without a reload, and keep the counts", async () => {
      assert.equal(await statuses("rate.test", "10.6.0.1 10.6.0.1 10.6.0.1"), "200 200 429");
      await proxy.change(`${routes.replace("2/h", "3/h")},deny=0.0.0.0/0,rate=1/m`);
      assert.equal(await statuses("rate.test", "10.6.0.1 10.6.0.1"), "200 429");
      assert.equal(await statuses("open.test", "10.6.0.1 ::2 ::2"), "403 200 429");
      await proxy.change(routes);
      assert.equal(await statuses("open.test", "10.6.0.1 ::2"), "200 200");
    });

    const gzip = { "accept-encoding": "br, gzip" };

    it("compress text", async () => {
      for (const type of ["text/html;charset=utf-8", "application/json", "image/svg%2Bxml"]) {
        const answer = await send(`zip.test/?content-type=${type}`, gzip);
        assert.equal(answer.headers.vary, "Accept-Encoding");
        assert.equal(String(gunzipSync(await buffer(answer))), body);
      }
    });

    it("compress nothing else", async () => {
      const html = "content-type=text/html";
      for (const name of [
        "zip.test/",
        "zip.test/?content-type=image/png",
        `zip.test/?${html}&content-encoding=br`,
        `zip.test/?${html}&cache-control=no-transform`,
        `open.test/?${html}`,
      ]) {
        assert.equal(await text(await send(name, gzip)), body, name);
      }
      assert.equal(await text(await send(`zip.test/?${html}`, {})), body);
    });

    it("pass streams on as they come", async () => {
      for (const type of ["text/event-stream", "application/x-ndjson", "application/grpc-web"]) {
        const answer = await send(`zip.test/stream?content-type=${type}`, gzip);
        assert.equal(String(await once(answer, "data")), "data: first\n\n");
        answer.destroy();
      }
      const page = await send("zip.test/stream?content-type=text/html", gzip);
      // HAProxy 2.6 keeps the last few bytes of a piece until the next one, as the manual says.
      const want = version === "2.6" ? /^data: first/ : /^data: first\n\n$/;
      assert.match(String(await once(page.pipe(createGunzip()), "data")), want);
      page.destroy();
    });
  });
}
