import assert from "node:assert/strict";
import { once } from "node:events";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { dialNode, type TlsIdentity } from "../../../src/rpc/credentials.ts";
import type { Announcement } from "../../../src/rpc/discovery/announcement.ts";
import { contactNode, serveDiscovery } from "../../../src/rpc/discovery/exchange-announcements.ts";
import { RpcServer, type RpcServerDeps } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../../support/certificates/test-certificates.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";

describe("an exchange of announcements", () => {
  const announcement = (instanceId: string): Announcement => ({
    instanceId,
    managers: [{ nodeId: "m1", address: "10.0.0.1:2377" }],
  });
  let ca: TestCa;
  let server: RpcServer;
  let received: unknown[];

  async function listen(options: Pick<RpcServerDeps, "refuse"> & { isOlder?: true } = {}) {
    const identity = fixedIdentity(ca.identity("m1", "manager"));
    server = new RpcServer({ ...options, identity, log: silentLogger });
    const handle = (...args: unknown[]) => {
      received.push(args);
      return announcement("server");
    };
    if (!options.isOlder) serveDiscovery(server, handle, systemClock);
    return `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  }

  const contact = (address: string, identity: TlsIdentity = ca.identity("w1", "worker")) =>
    contactNode(address, announcement("caller"), identity, new AbortController().signal);

  before(() => {
    ca = new TestCa("cluster-a");
  });
  beforeEach(() => {
    received = [];
  });
  afterEach(() => server.stop(0));

  it("tells each side who the other is, and what it knows", async () => {
    const address = await listen();
    const want = { nodeId: "m1", role: "manager", address, announcement: announcement("server") };
    assert.deepEqual(await contact(address), want);
    assert.deepEqual(received, [[{ nodeId: "w1", sourceIp: "127.0.0.1" }, announcement("caller")]]);
  });

  it("tells a removed node nothing", async () => {
    const address = await listen({ refuse: () => "removed" });
    assert.deepEqual([(await contact(address))?.announcement, received], [undefined, []]);
  });

  it("tells a node of another cluster nothing, even if it trusts this one's root", async () => {
    const address = await listen();
    const stranger = new TestCa("cluster-b").identity("m1", "manager");
    const { rootCaPem, clusterId } = ca.identity("w1", "worker");
    assert.equal(await contact(address, stranger), undefined);
    const trusting = await contact(address, { ...stranger, rootCaPem, clusterId });
    assert.deepEqual([trusting?.announcement, received], [undefined, []]);
  });

  for (const [name, text] of [
    ["malformed", "{\n"],
    ["endless", "x".repeat(100_000)],
  ] as const) {
    it(`ends at an announcement that is ${name}`, async () => {
      const address = await listen();
      const socket = dialNode(address, "skep-discovery/1", ca.identity("w1", "worker"), "manager");
      socket.resume().write(text);
      await once(socket, "close").catch(() => {});
      assert.deepEqual(received, []);
      assert.ok((await contact(address))?.announcement);
    });
  }
});
