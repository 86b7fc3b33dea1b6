import assert from "node:assert/strict";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import type { CallContext } from "../../../src/rpc/call.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import type { TlsIdentity } from "../../../src/rpc/credentials.ts";
import { serveRelay, tunnelsPerNodeMax } from "../../../src/rpc/relay/relay-server.ts";
import { probePath } from "../../../src/rpc/relay/tunnel.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../../support/certificates/test-certificates.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";

describe("the relay", () => {
  let ca: TestCa;
  let caller: TlsIdentity;
  let servers: RpcServer[];
  let managers: string[];
  let callers: unknown[];
  let manager: string;
  let relay: string;
  let pool: ChannelPool;

  async function start(role: "manager" | "worker", hasRelay = true): Promise<string> {
    const server = new RpcServer({ identity: fixedIdentity(ca.identity(role, role)), log });
    servers.push(server);
    if (hasRelay) serveRelay(server, { managers: () => managers, clock });
    const check = async (_: object, { peer }: CallContext) => ({ status: callers.push(peer) });
    server.add("Health", { check }, { Check: "worker" });
    server.addLinks("echo", "worker", (_, link) => (bytes) => link.send(bytes));
    return `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  }

  const probe = (to: string, through?: string, as = caller) =>
    probePath({ manager: to, relay: through }, as, new AbortController().signal);
  const call = () => pool.unary(manager, "Health", "Check", {});
  const echo = (bytes: Buffer, onEnd = () => {}) =>
    new Promise<Buffer>((onMessage) =>
      pool.link(manager, "echo", { onMessage, onEnd, onOpen() {}, onDrain() {} }).send(bytes),
    );

  before(() => {
    ca = new TestCa("cluster-a");
    caller = ca.identity("caller", "worker");
  });
  beforeEach(async () => {
    [servers, callers] = [[], []];
    [manager, relay] = [await start("manager"), await start("worker")];
    managers = [manager];
    const detours = {
      relayTo: () => relay,
      managers: () => [],
      suspect() {},
      suspectWithBackoff() {},
      onChange: () => () => {},
    };
    pool = new ChannelPool({ identity: fixedIdentity(caller), log, detours });
  });
  afterEach(async () => {
    pool.stop();
    await Promise.all(servers.map((server) => server.stop(0)));
  });

  it("carries calls and links in the caller's own name", async () => {
    await call();
    assert.deepEqual(callers, [{ nodeId: "caller", role: "worker" }]);
    const large = Buffer.alloc(3_000_000, "abcdefg");
    assert.ok(large.equals(await echo(large)));
  });

  for (const [index, name] of ["manager", "relay"].entries()) {
    it(`ends them when the ${name} stops`, async () => {
      await call();
      await new Promise<void>(
        (onEnd) => void echo(Buffer.from("a"), onEnd).then(() => servers[index]?.stop(0)),
      );
      await assert.rejects(call(), { code: "UNAVAILABLE" });
      assert.equal(await probe(manager, relay), false);
    });
  }

  it("connects only members, and only to managers", async () => {
    assert.equal(await probe(manager, relay), true);
    const stranger = new TestCa("cluster-a").identity("stranger", "worker");
    assert.equal(
      await probe(manager, undefined, { ...stranger, rootCaPem: caller.rootCaPem }),
      false,
    );
    assert.equal(await probe(await start("manager"), relay), false, "it is not listed");
    managers = [relay];
    assert.equal(await probe(relay, relay), false, "it has no manager's certificate");
    await assert.rejects(call(), { details: { sent: "no" } });
  });

  it("limits the tunnels of each node", async () => {
    for (let count = 0; count < tunnelsPerNodeMax; count += 1) await echo(Buffer.from("a"));
    assert.equal(await probe(manager, relay), false);
    assert.equal(await probe(manager, relay, ca.identity("other", "worker")), true);
  });
});
