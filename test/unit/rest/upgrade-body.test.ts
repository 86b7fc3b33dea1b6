import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { readUpgradeBody } from "../../../src/rest/http/upgrade-body.ts";

describe("the body of a request for an upgrade", () => {
  let server: Server;
  let client: Socket;
  let served: Socket;

  beforeEach(async () => {
    // Node drops the connection if there is no listener when the body ends.
    server = createServer()
      .on("upgrade", () => {})
      .listen(0, "127.0.0.1");
    await once(server, "listening");
    client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  });
  afterEach(() => {
    for (const socket of [client, served]) socket.destroy();
    server.close();
  });

  /** Sends `early` with the headers, and `late` once the server has those. */
  async function send(length: number, early: string, late: string): Promise<string> {
    client.write(
      `POST / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\nContent-Length: ${length}\r\n\r\n${early}`,
    );
    const [request, socket, head] = await once(server, "upgrade");
    served = socket.on("error", () => {});
    client.end(late);
    return String(await readUpgradeBody(request, socket, head));
  }

  for (const { name, body, at } of [
    { name: "is empty", body: "", at: 2 },
    { name: "comes with the headers", body: "{}", at: 2 },
    { name: "comes with the first input", body: "{}", at: 4 },
    { name: "comes after the headers", body: "{}", at: 0 },
    { name: "comes in many parts", body: "x".repeat(500_000), at: 1 },
  ]) {
    it(`is told from the input if it ${name}`, async () => {
      const all = `${body}input`;
      assert.equal(await send(body.length, all.slice(0, at), all.slice(at)), body);
      assert.equal(await text(served), "input");
    });
  }

  it("is not awaited when the client has left", async () => {
    await assert.rejects(send(10, "{", "}"));
  });
});
