import assert from "node:assert/strict";
import { connect, type TLSSocket } from "node:tls";
import { isClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { DispatcherHandlers } from "../../../src/gen/skep/Dispatcher.ts";
import type { NodeCaHandlers } from "../../../src/gen/skep/NodeCa.ts";
import type { RaftMembershipHandlers } from "../../../src/gen/skep/RaftMembership.ts";
import type { ServiceHandlers } from "../../../src/rpc/api.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import type { TlsIdentity } from "../../../src/rpc/credentials.ts";
import { anonymousBytesMax, messageBytesMax, requestBytesMax } from "../../../src/rpc/limits.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../../support/certificates/test-certificates.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";
import { until } from "../../support/until.ts";

const mebibyte = 1024 * 1024;

describe("the size of requests", () => {
  let ca: TestCa;
  let server: RpcServer;
  let address: string;
  let handled = 0;
  let release = (): void => {};
  const pools: ChannelPool[] = [];

  before(async () => {
    ca = new TestCa("cluster-a");
    server = new RpcServer({
      identity: fixedIdentity(ca.identity("m0", "manager")),
      log: silentLogger,
      anonymousConnectionsMax: 2,
    });
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const nodeCa: ServiceHandlers<NodeCaHandlers> = {
      async getRootCaCertificate() {
        handled += 1;
        await released;
        return {};
      },
      startJoinProbe: async () => ({}),
      async issueNodeCertificate() {
        handled += 1;
        return {};
      },
    };
    const dispatcher: ServiceHandlers<DispatcherHandlers> = {
      session: async () => {},
      heartbeat: async () => ({}),
      streamHeartbeats: async () => ({}),
      streamTaskStatus: async () => {},
      updateNodeDescription: async () => ({}),
      assignments: async () => {},
      ackAssignments: async () => ({}),
      checkpoint: async () => ({}),
      attachNetwork: async () => ({}),
      watchLeader: async () => {},
      report: async () => ({}),
    };
    const membership: ServiceHandlers<RaftMembershipHandlers> = {
      join: async () => ({}),
      move: async () => ({}),
      leave: async () => ({}),
      resolveAddress: async () => ({}),
    };
    const rules = <R extends string>(names: readonly string[], rule: R): Record<string, R> =>
      Object.fromEntries(names.map((name) => [name[0]?.toUpperCase() + name.slice(1), rule]));
    server.add("NodeCa", nodeCa, rules(Object.keys(nodeCa), "anyone"));
    server.add("Dispatcher", dispatcher, rules(Object.keys(dispatcher), "worker"));
    server.add("RaftMembership", membership, rules(Object.keys(membership), "manager"));
    address = `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  });
  after(async () => {
    for (const pool of pools) pool.stop();
    await server.stop(0);
  });

  function poolOf(identity: TlsIdentity): ChannelPool {
    const pool = new ChannelPool({ identity: fixedIdentity(identity), log: silentLogger });
    pools.push(pool);
    return pool;
  }
  function stranger(): ChannelPool {
    return poolOf({ ...ca.identity("w0", "worker"), certificatePem: "", privateKeyPem: "" });
  }
  const isTooLarge = (error: unknown): boolean => isClusterError(error, "RESOURCE_EXHAUSTED");

  it("is limited to 64 KiB without a certificate", async () => {
    const pool = stranger();
    const ask = (bytes: number) =>
      pool.unary(address, "NodeCa", "IssueNodeCertificate", { csr: Buffer.alloc(bytes) });
    await ask(anonymousBytesMax - 100);
    assert.equal(handled, 1);
    for (const bytes of [anonymousBytesMax, 4 * mebibyte]) {
      await assert.rejects(ask(bytes), isTooLarge);
    }
    assert.equal(handled, 1);
    pool.stop();
  });

  it("is bounded without a certificate by four calls for each connection, and a maximum of connections", async () => {
    const pool = stranger();
    handled = 0;
    const calls = Array.from({ length: 6 }, () =>
      pool.unary(address, "NodeCa", "GetRootCaCertificate", {}),
    );
    await until("four calls under way", 20_000, () => handled === 4);
    // The connection of the previous test may still be closing.
    const second = await until("a second connection", 20_000, async () => {
      const socket = await dialled();
      return socket.destroyed ? undefined : socket;
    });
    assert.ok((await dialled()).destroyed, "there may not be a third one");
    assert.equal(handled, 4);
    release();
    await Promise.all(calls);
    second.destroy();
    pool.stop();
  });

  /** A connection without a certificate, once the server has kept it for a while or closed it. */
  async function dialled(): Promise<TLSSocket> {
    const [host = "", port] = address.split(":");
    const socket = connect({
      ...{ host, port: Number(port), rejectUnauthorized: false },
      ALPNProtocols: ["h2"],
    });
    socket.on("error", () => {});
    // Either the server's HTTP/2 settings arrive, or the connection is closed.
    await new Promise<void>((resolve) => {
      socket.once("data", () => resolve());
      socket.once("close", () => resolve());
    });
    return socket;
  }

  it("has a limit for each method for permitted callers", async () => {
    const worker = poolOf(ca.identity("w1", "worker"));
    const manager = poolOf(ca.identity("m1", "manager"));
    const text = (bytes: number): string => "x".repeat(bytes);
    const description = (bytes: number) => ({ description: { hostname: text(bytes) } });
    const address1MiB = { address: text(mebibyte) };

    await worker.unary(address, "Dispatcher", "UpdateNodeDescription", description(mebibyte / 2));
    await assert.rejects(
      worker.unary(address, "Dispatcher", "UpdateNodeDescription", description(2 * mebibyte)),
      isTooLarge,
    );
    await assert.rejects(
      worker.unary(address, "Dispatcher", "Heartbeat", { sessionId: text(mebibyte) }),
      isTooLarge,
    );
    await manager.unary(address, "RaftMembership", "Join", address1MiB);
    // Only managers may call this method, so a worker's request is not even received.
    await assert.rejects(worker.unary(address, "RaftMembership", "Join", address1MiB), isTooLarge);
  });

  it("is large enough to fill the log only for managers", () => {
    assert.equal(requestBytesMax("Control.CreateService", "manager"), messageBytesMax);
    assert.equal(requestBytesMax("Raft.SendSnapshot", ["manager"]), messageBytesMax);
    assert.equal(requestBytesMax("NodeCa.IssueNodeCertificate", "anyone"), anonymousBytesMax);
  });
});
