import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { ClusterError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { DispatcherHandlers } from "../../../src/gen/skep/Dispatcher.ts";
import type { ServiceHandlers } from "../../../src/rpc/api.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import { serviceDefinition } from "../../../src/rpc/load-proto.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../../support/certificates/test-certificates.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";

describe("an exchange of requests and responses", () => {
  const log = silentLogger;
  const method = "StreamTaskStatus";
  const waitTimeoutMs = 60_000;
  /** The requests of each stream. */
  const streams: string[][] = [];
  let server: RpcServer;
  let pool: ChannelPool;
  let address: string;

  function open() {
    streams.length = 0;
    const stop = new AbortController();
    const exchange = pool.exchange(address, "Dispatcher", method, stop.signal);
    const ask = (sessionId: string, timeoutMs = waitTimeoutMs) =>
      exchange.ask({ sessionId }, timeoutMs);
    return { ask, stop };
  }

  before(async () => {
    const ca = new TestCa("cluster-a");
    server = new RpcServer({ identity: fixedIdentity(ca.identity("m0", "manager")), log });
    pool = new ChannelPool({ identity: fixedIdentity(ca.identity("w0", "worker")), log });
    const handlers: Pick<ServiceHandlers<DispatcherHandlers>, "streamTaskStatus"> = {
      async streamTaskStatus(requests, _context, stream) {
        const seen: string[] = [];
        streams.push(seen);
        for await (const { sessionId } of requests) {
          if (sessionId === "ignore") continue;
          seen.push(sessionId);
          if (sessionId === "refuse") throw new ClusterError("RESOURCE_EXHAUSTED", "too many");
          if (sessionId === "end") return;
          await stream.write({});
        }
      },
    };
    const definition = { [method]: must(serviceDefinition("Dispatcher")[method], method) };
    server.add("Dispatcher", handlers, { [method]: "worker" }, definition);
    address = `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  });

  after(async () => {
    pool.stop();
    await server.stop(0);
  });

  for (const { request, timeoutMs, code } of [
    { request: "refuse", timeoutMs: waitTimeoutMs, code: "RESOURCE_EXHAUSTED" },
    { request: "end", timeoutMs: waitTimeoutMs, code: "UNAVAILABLE" },
    { request: "ignore", timeoutMs: 1, code: "DEADLINE_EXCEEDED" },
  ]) {
    it(`uses one stream, and a new one after ${code}`, async () => {
      const { ask, stop } = open();
      await ask("a");
      await ask("b");
      await assert.rejects(ask(request, timeoutMs), { code });
      await ask("c");
      assert.deepEqual(
        streams.map((seen) => seen.slice(0, 2)),
        [["a", "b"], ["c"]],
      );
      stop.abort();
    });
  }

  it("rejects the waiting request and all later ones when it is stopped", async () => {
    const { ask, stop } = open();
    const waiting = ask("ignore");
    stop.abort(new ClusterError("CANCELLED", "the session is over"));
    await assert.rejects(waiting, /the session is over/);
    await assert.rejects(ask("a"), /the session is over/);
  });
});
