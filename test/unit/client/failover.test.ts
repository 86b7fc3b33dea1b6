import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { LinkStatusJson } from "../../../src/api/wire/link.ts";
import { versionHeader } from "../../../src/api/wire/versions.ts";
import { skepVersion } from "../../../src/base/version.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import type { Endpoint } from "../../../src/client/connection/endpoint.ts";
import { serveLink } from "../../../src/rest/serve-link.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { until } from "../../support/until.ts";

/** A daemon that answers each request with its name. Its clock stands still, so it sends only beacons that have changed. */
class Daemon {
  readonly host: string;
  readonly requests: string[] = [];
  readonly sockets: Socket[] = [];
  readonly server = createServer();
  beacon: Partial<LinkStatusJson> = {};
  mode: "current" | "silent" | "plain" = "current";
  answer: (response: ServerResponse) => void;

  constructor(folder: string, NodeID: string) {
    this.host = `unix://${join(folder, NodeID)}`;
    this.answer = (response) => response.end(NodeID);
    const usual = {
      ClusterID: "ours",
      NodeID,
      Role: "manager",
      HasLeader: true,
      Managers: [],
    } as const;
    const Swarm = { NodeID, ControlAvailable: true, Cluster: { ID: "ours" } };
    this.server
      .listen(join(folder, NodeID))
      .on("connection", (socket) => this.sockets.push(socket));
    this.server.on("request", ({ method, url }, response) => {
      if (url !== "/version") this.requests.push(`${method} ${url}`);
      response.setHeader(versionHeader, skepVersion);
      if (url === "/version") response.end("{}");
      else if (url === "/info") response.end(JSON.stringify({ Swarm }));
      else if (url === "/nodes") response.end(JSON.stringify([{ Spec: {} }]));
      else this.answer(response);
    });
    this.server.on("upgrade", (_, socket, head) => {
      socket.on("error", () => {});
      if (this.mode === "plain") socket.end("HTTP/1.1 200 OK\r\n\r\n");
      if (this.mode !== "current") return;
      serveLink(socket, head, {
        clock: new FakeClock(),
        stopping: new AbortController().signal,
        linkStatus: () => ({ ...usual, ...this.beacon }),
        serve: (channel, announce) => {
          announce();
          this.server.emit("connection", channel);
        },
      });
    });
  }

  die(): void {
    this.server.close();
    for (const socket of this.sockets) socket.destroy();
  }
}

describe("a client of several hosts", () => {
  let a: Daemon;
  let b: Daemon;
  let c: Daemon;
  let folder: string;
  let clock: FakeClock;
  let warnings: string[];

  beforeEach(async () => {
    [folder, clock, warnings] = [mkdtempSync(join(tmpdir(), "skep-")), new FakeClock(), []];
    [a, b, c] = [new Daemon(folder, "a"), new Daemon(folder, "b"), new Daemon(folder, "c")];
    await once(c.server, "listening");
  });

  afterEach(() => {
    for (const daemon of [a, b, c]) daemon.die();
    rmSync(folder, { recursive: true });
  });

  const open = (endpoint: Endpoint) =>
    ApiClient.of(endpoint, { clock, warn: (one) => warnings.push(one) });
  const ofList = (...daemons: Daemon[]) => open({ host: daemons.map(({ host }) => host).join() });
  function ofCluster(scope?: Endpoint["scope"]): ApiClient {
    const managers = [a, b].map(({ host }) => ({ nodeId: host, hosts: [host], isDown: false }));
    return open({ host: a.host, cluster: { id: "ours", managers }, scope });
  }

  for (const [beacon, want] of [
    [{ ClusterID: "theirs" }, /another swarm \(theirs\)/],
    [{ ClusterID: "", Role: "none" }, /was reinstalled/],
    [{ Role: "worker" }, /not a manager/],
    [{ Role: "idle" }, /locked/],
    [{ HasLeader: false }, /leader/],
  ] as const)
    it(`neither writes to nor believes a host with ${JSON.stringify(beacon)}`, async () => {
      a.beacon = beacon;
      assert.equal(await ofCluster().post("/x"), "b");
      assert.deepEqual(a.requests, []);
      assert.equal(await ofCluster().get("/x"), "b");
      assert.match(warnings.join(), want);
    });

  it("says how each host stands if none will do", async () => {
    a.beacon = { ClusterID: "theirs" };
    b.die();
    await assert.rejects(
      ofCluster().get("/x"),
      /No manager of the swarm ours.*another swarm.*ENOENT/s,
    );
  });

  it("goes past a host that says nothing", async () => {
    a.mode = "silent";
    const answer = ofCluster().post("/x");
    await once(a.server, "upgrade");
    await clock.run(5500);
    assert.equal(await answer, "b");
  });

  it("repeats a read whose host dies, but not a write", async () => {
    a.answer = () => {};
    const client = ofCluster();
    const [read, write] = [client.get("/x"), client.post("/x")];
    await until("both requests", 10_000, () => a.requests.length === 2);
    a.die();
    await assert.rejects(write, /may or may not have been carried out/);
    assert.equal(await read, "b");
    assert.deepEqual(b.requests, ["GET /x"]);
  });

  it("ends a stream whose host falls silent, and goes on elsewhere", async () => {
    a.answer = (response) => response.flushHeaders();
    const client = ofCluster();
    const ended = assert.rejects(text(await client.stream("GET", "/x")), /ended before its answer/);
    await clock.run(21_000);
    await ended;
    assert.equal(await client.get("/x"), "b");
  });

  it("stops looking for a healthier host when the read is aborted", async () => {
    const client = ofCluster();
    assert.equal(await client.get("/x"), "a");
    a.beacon = { HasLeader: false };
    a.answer = (response) => response.writeHead(503).end();
    b.mode = "silent";
    const request = new AbortController();
    const read = client.stream("GET", "/x", { signal: request.signal });
    const rejected = assert.rejects(read, { status: 503 });
    await once(b.server, "upgrade");
    request.abort();
    await rejected;
  });

  it("leaves a manager that is demoted in the middle of a command", async () => {
    const client = ofCluster();
    assert.equal(await client.get("/x"), "a");
    a.beacon = { Role: "worker" };
    a.answer = (response) => response.writeHead(503).end();
    assert.equal(await client.get("/x"), "b");
  });

  it("keeps a command for one node there, and one that could do harm even if the host is dead", async () => {
    a.beacon = { Role: "worker" };
    assert.equal(await ofCluster("node").get("/x"), "a");
    a.die();
    await assert.rejects(ofCluster("host").post("/x"), /acts on one host/);
    assert.deepEqual(b.sockets, []);
  });

  it("fails over between daemons whose links are not multiplexed", async () => {
    [a.mode, b.mode] = ["plain", "plain"];
    const client = ofCluster();
    assert.equal(await client.get("/x"), "a");
    a.die();
    assert.equal(await client.get("/x"), "b");
  });

  it("takes the swarm of most hosts of a list, and stops without a majority", async () => {
    a.beacon = { ClusterID: "theirs" };
    assert.equal(await ofList(a, b, c).post("/x"), "b");
    await assert.rejects(ofList(a, b).post("/x"), /different swarms.*theirs.*ours/s);
    assert.deepEqual(a.requests, []);
  });

  it("queues more requests than a link has channels", async () => {
    const client = ofCluster();
    const answers = await Promise.all(Array.from({ length: 600 }, () => client.post("/x")));
    assert.deepEqual([...new Set(answers)], ["a"]);
  });
});
