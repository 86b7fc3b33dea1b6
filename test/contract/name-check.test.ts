import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { systemClock } from "../../src/base/clock.ts";
import { systemRandom } from "../../src/base/random.ts";
import { probeChallengeAddress } from "../../src/platform/sites/manager/certificates/acme/check-name.ts";

const host = "shop.example.com";
const proxy =
  (thumbprint: string): RequestListener =>
  ({ url = "", headers }, response) => {
    const token = /^\/\.well-known\/acme-challenge\/([\w-]+)$/.exec(url)?.[1];
    response.end(headers.host === host ? `${token}.${thumbprint}\n` : "");
  };

const rows: readonly (readonly [string, RequestListener, string])[] = [
  ["the cluster's proxy", proxy("ours"), "cluster"],
  ["the proxy of another cluster", proxy("theirs"), "other: HTTP status 200"],
  ["another site", (_, response) => response.writeHead(404).end(), "other: HTTP status 404"],
  [
    "a redirect to another path, which it does not follow",
    (_, response) => response.writeHead(302, { location: "/parked" }).end(),
    "other: HTTP status 302",
  ],
  ["another protocol", ({ socket }) => socket.end("SSH-2.0\r\n"), "other: not HTTP"],
  ["a server that hangs up", ({ socket }) => socket.destroy(), "silent: ECONNRESET"],
];

describe("the check of one address of a name", () => {
  for (const [name, listener, want] of rows) {
    it(`recognizes ${name}`, async () => {
      const server = createServer(listener).listen(0, "127.0.0.1");
      await once(server, "listening");
      try {
        const found = await probeChallengeAddress(
          server.address() as AddressInfo,
          { host, thumbprint: "ours", signal: new AbortController().signal },
          { clock: systemClock, random: systemRandom },
        );
        assert.equal("detail" in found ? `${found.outcome}: ${found.detail}` : found.outcome, want);
      } finally {
        server.close().closeAllConnections();
      }
    });
  }
});
