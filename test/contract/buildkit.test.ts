import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { connect as connectTls } from "node:tls";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { systemRandom } from "../../src/base/random.ts";
import { BuildKitApi } from "../../src/buildkit/buildkit-api.ts";
import { frame, unframe } from "../../src/buildkit/grpc/frames.ts";
import { BuildContext } from "../../src/image/build/build-context.ts";
import { LayerThread } from "../../src/image/layers/layer-thread.ts";
import type { Builder, BuildRequest } from "../../src/model/images/build-request.ts";
import type { AuditEntry } from "../../src/rest/access/audit.ts";
import { RestApp } from "../../src/rest/app.ts";
import { RestServer } from "../../src/rest/server.ts";
import { buildKitBuild, type OfferedFile, upgrade } from "../support/buildkit-client.ts";
import { FakeBackend } from "../support/fake-backend.ts";
import { TestCa } from "../support/test-certificates.ts";

const linkMode = 2 ** 27 + 0o777;

describe("BuildKit's API", function () {
  this.timeout(30_000);
  let folder: string;
  let dial: () => Socket;
  let server: RestServer;
  let audited: AuditEntry[];
  let requests: BuildRequest[];

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "skep-buildkit-"));
    const socket = join(folder, "api");
    dial = () => connect(socket);
    [audited, requests] = [[], []];
    const { cluster, node } = new FakeBackend({ clock: systemClock, random: systemRandom });
    const builder: Builder = {
      ...node.builder,
      build: async (request, source) => {
        requests.push(request);
        await BuildContext.unpack(
          await source.archive(["."]),
          join(folder, "context"),
          new LayerThread(0),
        );
        return "sha256:built";
      },
    };
    const backend = {
      cluster,
      node: { ...node, buildKit: new BuildKitApi(builder, "amd64", systemClock) },
    };
    const deps = {
      clock: systemClock,
      log: silentLogger,
      audit: (entry: AuditEntry) => void audited.push(entry),
    };
    server = new RestServer({
      ...deps,
      app: new RestApp({ ...deps, backend, random: systemRandom }),
    });
    await server.listen({ kind: "unix", path: socket });
  });
  afterEach(async () => {
    await server.stop(0);
    rmSync(folder, { recursive: true });
  });

  const build = (context: readonly OfferedFile[], settings: Record<string, string> = {}) =>
    buildKitBuild(
      dial,
      { settings, exporters: [{ type: "moby", attributes: { name: "a,b:1" } }] },
      { context, dockerfile: [{ path: "Dockerfile", content: "FROM scratch" }] },
    );

  it("passes on settings and files, and records the build without its arguments", async () => {
    const settings = {
      "build-arg:KEY": "secret",
      "no-cache": "one,two",
      "add-hosts": "db=::1",
      memory: "9",
    };
    const facts = await build([{ path: "log", sizeBytes: 2, content: "has grown" }], settings);
    assert.equal(facts["containerimage.digest"], "sha256:built");
    assert.equal(readFileSync(join(folder, "context/log"), "utf8"), "has grown");
    assert.deepEqual(
      requests.map((one) => [
        one.tags,
        one.buildArgs,
        one.noCache,
        one.noCacheStages,
        one.extraHosts,
        one.limits.memoryBytes,
      ]),
      [[["a", "b:1"], { KEY: "secret" }, false, ["one", "two"], ["db:::1"], 9]],
    );
    assert.deepEqual(
      audited.map(({ action, outcome }) => `${outcome} ${action}`),
      ["started POST /session", "started POST /grpc", "started POST /grpc?call=build&t=a&t=b:1"],
    );
  });

  it("serves clients over TLS", async () => {
    const authority = new TestCa("cluster");
    const own = authority.identity("node", "manager", "cluster", ["127.0.0.1"]);
    authority.remove();
    const tls = { ca: own.rootCaPem, cert: own.certificatePem, key: own.privateKeyPem };
    const port = await server.listen({ kind: "tcp", host: "127.0.0.1", port: 0, tls });
    dial = () => connectTls({ ...tls, host: "127.0.0.1", port });
    await build([{ path: "file", content: "text" }]);
    assert.equal(readFileSync(join(folder, "context/file"), "utf8"), "text");
  });

  it("writes a file below a link into the context, wherever the link leads", async () => {
    await build([
      { path: "up", mode: linkMode, linkTarget: Buffer.from("..") },
      { path: "up/file" },
    ]);
    assert.deepEqual(readdirSync(folder), ["api", "context"]);
    assert.deepEqual(readdirSync(join(folder, "context")), ["file", "up"]);
  });

  for (const [name, file, want] of [
    ["leads out of the context", { path: "../outside" }, /the build context is refused/],
    ["has a name that is not UTF-8", { path: Buffer.of(0x61, 0xff) }, /not UTF-8/],
    ["the client cannot open", { path: "closed", sizeBytes: 5 }, /cannot read closed/],
    [
      "is much larger than it was listed",
      { path: "f", sizeBytes: 1, content: "x".repeat(300_000) },
      /has changed/,
    ],
    ["is large and ends early", { path: "f", sizeBytes: 5_000_000, content: "x" }, /has changed/],
    [
      "is too large for a context",
      { path: "f", sizeBytes: 2 ** 40, content: "x" },
      /has changed|more than/,
    ],
    [
      "is too large for its purpose",
      { path: ".dockerignore", sizeBytes: 2 ** 21 },
      /larger than 1048576/,
    ],
  ] as const) {
    it(`refuses a file that ${name}`, async () => {
      await assert.rejects(build([file]), want);
      assert.ok(!readdirSync(folder).includes("outside"));
    });
  }

  for (const [settings, want] of [
    [{ "cgroup-parent": "a" }, /does not support --cgroup-parent/],
    [{ context: "https://example.com/r.git" }, /does not support a context .* from Git/],
    [{ "add-hosts": "db=here" }, /invalid add-host/],
    [{ "shm-size": "much" }, /invalid shm-size/],
    [{ "build-arg:A": "\0" }, /NUL/],
  ] as const) {
    it(`refuses ${JSON.stringify(settings)}`, async () => {
      await assert.rejects(build([], settings), want);
      assert.deepEqual(requests, []);
    });
  }

  it("refuses a session whose id is missing or taken", async () => {
    await assert.rejects(upgrade(dial, "/session"), /400.*no valid session id/s);
    const first = await upgrade(dial, "/session", "one");
    await assert.rejects(upgrade(dial, "/session", "one"), /409.*exists already/s);
    first.destroy();
  });

  it("closes a connection that does not speak HTTP/2, and serves on", async () => {
    for (const path of ["/grpc", "/session"]) {
      const connection = await upgrade(dial, path, "noise");
      await once(
        connection
          .on("error", () => {})
          .resume()
          .end("noise ".repeat(100)),
        "close",
      ).catch(() => {});
    }
    await build([]);
  });
});

describe("the frames of gRPC", () => {
  async function read(chunks: readonly Buffer[]): Promise<string[]> {
    const texts: string[] = [];
    for await (const message of unframe(Readable.from(chunks))) texts.push(String(message));
    return texts;
  }

  it("are found wherever the stream is cut", async () => {
    const texts = ["one", "", "three"];
    const bytes = Buffer.concat(texts.map((text) => frame(Buffer.from(text))));
    for (let cut = 0; cut <= bytes.length; cut += 1) {
      assert.deepEqual(await read([bytes.subarray(0, cut), bytes.subarray(cut)]), texts);
    }
  });

  it("must be whole, plain and small enough", async () => {
    await assert.rejects(read([Buffer.of(0, 0, 0, 0, 2, 1)]), /incomplete/);
    await assert.rejects(read([Buffer.of(1, 0, 0, 0, 0)]), /compressed/);
    await assert.rejects(read([Buffer.of(0, 1, 0, 0, 0)]), /larger than/);
  });
});
