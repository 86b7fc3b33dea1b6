import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RequestTap } from "../../../../../../src/platform/sites/worker/traffic/requests/request-tap.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

describe("the connections that read the proxy's requests", () => {
  const clock = new FakeClock();
  const tap = new RequestTap(clock, 0, () => {});
  let folder: string;

  before(() => {
    folder = mkdtempSync(join(tmpdir(), "tap-"));
  });
  after(() => {
    tap.close();
    rmSync(folder, { recursive: true });
  });

  async function reload(name: string) {
    const server = createServer().listen(join(folder, name));
    await once(server, "listening");
    tap.listenTo(join(folder, name));
    const socket: Socket = (await once(server, "connection"))[0];
    server.close();
    return { socket, closed: once(socket.resume(), "close") };
  }

  it("keep only one former process alive, and that for 5 seconds", async () => {
    const [first, second, third] = [await reload("1"), await reload("2"), await reload("3")];
    await first.closed;
    assert.equal(second.socket.closed, false);
    clock.advance(5_000);
    await second.closed;
    assert.equal(third.socket.closed, false);
  });
});
