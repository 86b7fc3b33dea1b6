import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { setImmediate } from "node:timers/promises";
import { QueryPoller } from "../../../../../../src/platform/monitoring/manager/autoscaler/query-poller.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

// The integration test covers the responses of a real Prometheus.
describe("the query of an autoscaling policy", () => {
  const clock = new FakeClock();
  const scalar = (text: string): string =>
    JSON.stringify({ data: { resultType: "scalar", result: [1, text] } });
  const rows: readonly (readonly [name: string, answer: RequestListener, want: RegExp])[] = [
    [
      "keeps the path of the base URL",
      ({ url }, out) => out.end(url === "/prom/api/v1/query?query=a%2Bb" ? scalar("7") : ""),
      /"value":7/,
    ],
    ["refuses infinity", (_, out) => out.end(scalar("+Inf")), /returns Infinity/],
    ["refuses a negative number", (_, out) => out.end(scalar("-1")), /returns -1/],
    ["refuses a web page", (_, out) => out.end("<html>"), /status 200 and no query result/],
    ["follows no redirect", (_, out) => out.writeHead(302, { location: "/" }).end(), /status 302/],
    ["limits the response", (_, out) => out.write("x".repeat(70_000)), /exceeds 64 KiB/],
    ["reports a broken connection", (_, out) => out.destroy(), /socket hang up/],
    ["gives up on a silent server", () => clock.advance(5_000), /took longer than 5000 ms/],
  ];
  for (const [name, answer, want] of rows) {
    it(name, async () => {
      const server = createServer(answer).listen(0, "127.0.0.1");
      await once(server, "listening");
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/prom`;
      const poller = new QueryPoller("a+b", clock);
      try {
        const deadline = AbortSignal.timeout(9_000);
        while (poller.poll(url) === undefined && !deadline.aborted) await setImmediate();
        assert.match(JSON.stringify(poller.poll(url)), want);
      } finally {
        poller.stop();
        server.close().closeAllConnections();
      }
    });
  }
});
