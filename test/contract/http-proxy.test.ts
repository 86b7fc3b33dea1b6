import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { systemClock as clock } from "../../src/base/clock.ts";
import { postMessage } from "../../src/platform/problems/manager/alerts/post-message.ts";
import { nextWebhook } from "../../src/platform/problems/manager/alerts/webhook-setting.ts";
import { createKey } from "../../src/platform/sites/manager/certificates/acme/account-key.ts";
import { AcmeClient } from "../../src/platform/sites/manager/certificates/acme/acme-client.ts";
import { OutsideCa } from "../support/certificates/site-certificates.ts";

describe("a manager behind an HTTP proxy", () => {
  let ca: OutsideCa;
  let servers: Server[];
  let seen: string[];
  let proxyHost: string;

  const answer: RequestListener = ({ method, url, headers }, response) => {
    seen.push([method, url, headers.authorization].filter(Boolean).join(" "));
    response.end(JSON.stringify({ newNonce: "a", newAccount: "b", newOrder: "c" }));
  };
  const portOf = (server: Server) => (server.address() as AddressInfo).port;
  const behind = (login = "me:pw") => {
    const proxy = `http://${login}@${proxyHost}`;
    return { clock, proxies: { httpProxy: proxy, httpsProxy: proxy, noProxy: "" } };
  };
  const post = (url: string, login?: string) =>
    postMessage(
      nextWebhook(undefined, { url, kind: "", after: null }),
      { begun: [], over: [] },
      behind(login),
    );

  beforeEach(async () => {
    seen = [];
    ca = new OutsideCa();
    const site = createTlsServer(ca.issue({ names: ["far.test"] }), answer);
    const proxy = createServer(answer);
    proxy.on("connect", ({ url, headers }: IncomingMessage, socket: Socket) => {
      seen.push(`CONNECT ${url}`);
      socket.on("error", () => {});
      if (headers["proxy-authorization"] !== `Basic ${btoa("me:pw")}`)
        return void socket.end("HTTP/1.1 407 Login\r\n\r\n");
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(socket, connect(portOf(site), "127.0.0.1"), socket, () => {});
    });
    servers = [site, proxy];
    await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
    proxyHost = `127.0.0.1:${portOf(proxy)}`;
  });

  afterEach(() => Promise.all(servers.map((server) => once(server.close(), "close"))));

  it("reaches the authority through a tunnel, and trusts its root", async () => {
    const spec = {
      directory: "https://far.test/dir",
      ca: ca.root,
      email: "",
      skipsNameCheck: false,
    };
    const account = { spec, accountKey: createKey(), accountUrl: "" };
    const client = new AcmeClient(account, behind(), new AbortController().signal);
    assert.equal(await client.urlOf("newOrder"), "c");
    assert.deepEqual(seen, ["CONNECT far.test:443", "GET /dir"]);
  });

  it("posts to the webhook with the login of its URL", async () => {
    assert.equal(await post("http://:token@far.test/hook?a=1"), "");
    assert.deepEqual(seen, [`POST http://far.test/hook?a=1 Basic ${btoa(":token")}`]);
  });

  it("still verifies the webhook's server, and says when the proxy refuses", async () => {
    assert.match(await post("https://far.test/hook"), /failed \(SELF_SIGNED/);
    assert.equal(await post("https://far.test/hook", "me:no"), "the proxy answered 407 Login");
    assert.deepEqual(seen, ["CONNECT far.test:443", "CONNECT far.test:443"]);
  });
});
