import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { filterByPatterns, matchesPattern } from "../../../src/rest/http/patterns.ts";
import { RestServer } from "../../../src/rest/server.ts";
import { tempFolder } from "../../support/folders.ts";
import { until } from "../../support/until.ts";
import { type RestBench, restBench } from "./support.ts";

describe("limits of the API", () => {
  let folder: string;
  let bench: RestBench;
  let server: RestServer;
  let client: Socket;
  let got: string;

  beforeEach(async () => {
    folder = tempFolder("limits");
    bench = restBench();
    server = new RestServer({ app: bench.app, clock: bench.clock, log: silentLogger });
    await server.listen({ kind: "unix", path: join(folder, "s") });
    client = connect(join(folder, "s"));
    got = "";
    client.on("data", (chunk) => {
      got += String(chunk);
    });
    client.on("error", () => {}); // cut off by the server, which a test looks at
    await once(client, "connect");
  });

  afterEach(async () => {
    client.destroy();
    const stopped = server.stop(0);
    bench.clock.advance(1);
    await stopped;
  });

  const post = (length: number): string =>
    `POST /services/create HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${length}\r\n\r\n`;
  const answered = (text: RegExp): Promise<boolean> =>
    until(`${text} answered`, 10_000, () => text.test(got));

  it("reads a body that is too large to its end, so that the client reads the response", async () => {
    const body = Buffer.alloc(30 * 1024 * 1024, " ");
    client.write(post(body.length));
    await new Promise<void>((resolve) => client.write(body, () => resolve()));
    await answered(/^HTTP\/1\.1 413 .*request body is larger than 8388608 bytes/s);
    got = "";
    client.write("GET /_ping HTTP/1.1\r\nHost: x\r\n\r\n");
    await answered(/^HTTP\/1\.1 200 /);
  });

  it("disconnects a client that never finishes such a body", async () => {
    client.write(post(1e12));
    client.write(Buffer.alloc(9 * 1024 * 1024, " "));
    await answered(/^HTTP\/1\.1 413 /);
    const closed = new Promise((resolve) => client.once("close", resolve));
    bench.clock.advance(60_000);
    await closed;
  });

  it("ends pipelined requests when their client leaves", async () => {
    const signals: AbortSignal[] = [];
    const handle = bench.app.handle.bind(bench.app);
    bench.app.handle = (request) => {
      signals.push(request.signal);
      return handle(request);
    };
    client.write("GET /events HTTP/1.1\r\nHost: x\r\n\r\n".repeat(3));
    await until("all requests have arrived", 10_000, () => signals.length === 3);
    assert.ok(signals.every(({ aborted }) => !aborted));
    client.destroy();
    await until("all requests have ended", 10_000, () => signals.every(({ aborted }) => aborted));
  });

  it("accepts a long URL, and explains the error for one that is too long", async () => {
    const filters = (count: number): string =>
      encodeURIComponent(
        JSON.stringify({ id: Array.from({ length: count }, () => "a".repeat(64)) }),
      );
    client.write(`GET /containers/json?filters=${filters(5_000)} HTTP/1.1\r\nHost: x\r\n\r\n`);
    await answered(/^HTTP\/1\.1 200 /);
    got = "";
    client.write(`GET /containers/json?filters=${filters(50_000)} HTTP/1.1\r\nHost: x\r\n\r\n`);
    await answered(/^HTTP\/1\.1 431 .*\{"message":"the request line and headers are larger than/s);
  });

  it("has a separate size limit for bodies before an upgrade", async () => {
    client.write(
      "POST /exec/x/start HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: 2000000\r\n\r\n",
    );
    await answered(/^HTTP\/1\.1 413 .*larger than 1048576 bytes/s);
  });

  it("answers data that is not HTTP with an error message", async () => {
    client.write("nonsense\r\n\r\n");
    await answered(/^HTTP\/1\.1 400 .*\{"message":"the HTTP request is malformed/s);
  });
});

describe("expressions in filters", () => {
  const found: { pattern: string; want: string[] }[] = [
    { pattern: "web", want: ["web-1", "old-web"] },
    { pattern: "^web.*$", want: ["web-1"] },
    { pattern: "(?i)^WEB", want: ["web-1"] },
    { pattern: "db|old", want: ["old-web", "db"] },
    { pattern: "[", want: [] },
  ];
  for (const { pattern, want } of found) {
    it(`${pattern} finds ${want.join(", ") || "nothing"}`, () => {
      const names = ["web-1", "old-web", "db"];
      const matches = (name: string): boolean => matchesPattern(name, pattern);
      assert.deepEqual(filterByPatterns(names, [pattern], matches), want);
    });
  }

  it("are refused when they take exponential time", () => {
    const names = [`${"a".repeat(60)}!`];
    for (const pattern of ["^(a+)+$", "a*a*a*a*a*a*a*a*a*a*a*a*$"]) {
      assert.throws(
        () => filterByPatterns(names, [pattern], (name) => matchesPattern(name, pattern)),
        /takes too long to match/,
      );
    }
    const long = "x".repeat(1_001);
    assert.throws(() => filterByPatterns(names, [long], () => true), /the limit is 1000/);
  });

  it("have no time limit when they are simple, however busy the machine is", () => {
    const matchSlowly = (): boolean => {
      const endMs = performance.now() + 150;
      while (performance.now() < endMs);
      return true;
    };
    for (const pattern of ["^web.*", "(?i)^WEB"]) {
      assert.deepEqual(filterByPatterns(["web"], [pattern], matchSlowly), ["web"]);
    }
  });

  it("have this limit in every list", async () => {
    const { request } = restBench();
    await request("POST", "/networks/create", { Name: `${"a".repeat(60)}-b` });
    const filters = encodeURIComponent(JSON.stringify({ name: ["^(a+)+$"] }));
    const answer = await request("GET", `/networks?filters=${filters}`);
    assert.equal(answer.status, 400, answer.text());
  });
});
