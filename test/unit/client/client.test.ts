import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { linesOf } from "../../../src/client/connection/lines-of.ts";
import { tempFolder } from "../../support/folders.ts";

describe("cli: a server that is not skepd", () => {
  it("is mentioned in the error when a response has no message", async () => {
    const folder = tempFolder("client");
    const server = createServer((_request, response) => void response.writeHead(404).end());
    await once(server.listen(join(folder, "s")), "listening");
    try {
      const client = new ApiClient(`unix://${join(folder, "s")}`);
      await assert.rejects(client.get("/nodes"), /: 404 Not Found .*check that skepd/);
    } finally {
      server.closeAllConnections();
      server.close();
    }
  });
});

describe("cli: a refused upload", () => {
  it("ends with the response, although the upload is incomplete", async () => {
    const folder = tempFolder("client");
    const server = createServer((request, response) => {
      request.resume();
      response.writeHead(400).end('{"message":"of no use"}');
    });
    await once(server.listen(join(folder, "s")), "listening");
    // The upload never ends.
    const upload = new Readable({
      read() {
        setImmediate(() => this.push(Buffer.alloc(64 * 1024)));
      },
    });
    try {
      const closed = once(upload, "close", { signal: AbortSignal.timeout(1_500) });
      const client = new ApiClient(`unix://${join(folder, "s")}`);
      await assert.rejects(client.post("/swarm/restore", { upload }), /of no use/);
      await closed;
    } finally {
      upload.destroy();
      server.closeAllConnections();
      server.close();
    }
  });
});

describe("cli: a response of lines that has not ended", () => {
  const folder = tempFolder("client");
  const server = createServer((_request, response) => void response.write("one\n\ntwo\n"));
  const open = (signal?: AbortSignal) =>
    new ApiClient(`unix://${join(folder, "s")}`).stream("POST", "/build", { signal });

  before(async () => {
    await once(server.listen(join(folder, "s")), "listening");
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  it("is closed when its reader leaves, and a later abort throws nothing", async () => {
    const failed = new AbortController();
    const body = await open(failed.signal);
    for await (const line of linesOf(body)) if (line === "two") break;
    failed.abort();
    await pause(20);
    assert.ok(body.destroyed);
  });

  it("does not blame the daemon when the user interrupts it", async () => {
    const user = new AbortController();
    await assert.rejects(async () => {
      for await (const _ of linesOf(await open(user.signal))) user.abort();
    }, /^Error: interrupted$/);
  });

  it("names the daemon when its connection breaks", async () => {
    const seen: string[] = [];
    await assert.rejects(async () => {
      for await (const line of linesOf(await open())) {
        if (seen.push(line) === 2) server.closeAllConnections();
      }
    }, /the connection to the Skep daemon at unix:.* ended before its answer was complete/);
    assert.deepEqual(seen, ["one", "two"]);
  });
});
