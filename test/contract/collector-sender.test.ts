import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { LogChunk } from "../../src/platform/monitoring/worker/log-collector/backlog.ts";
import { CollectorSender } from "../../src/platform/monitoring/worker/log-collector/collector-sender.ts";
import { FakeClock, settle } from "../support/fakes/fake-clock.ts";
import { partOf } from "../support/tables.ts";
import { until } from "../support/until.ts";

const chunk = partOf<LogChunk>({
  origin: { service: "web", task: "web.1", stack: "" },
  lines: [{ stream: "stdout", data: Buffer.from("hello\n"), atMs: 0, nanos: 0 }],
  hasMore: false,
});

describe("log lines that a collector has not read yet", () => {
  const rows: [string, (socket: Socket) => void, boolean][] = [
    ["count as delivered only when it has closed the connection", (socket) => socket.end(), true],
    ["are kept if it resets the connection", (socket) => socket.resetAndDestroy(), false],
  ];
  for (const [name, finish, want] of rows) {
    it(name, async () => {
      const server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
      await once(server, "listening");
      const address = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const clock = new FakeClock();
      const [unsent, outcomes]: [LogChunk[], boolean[]] = [[chunk], []];
      const sender = new CollectorSender(partOf({ address, ca: "" }), {
        backlog: partOf({
          hasUnsentLines: () => unsent.length > 0,
          async *readChunks() {
            yield* unsent.splice(0);
          },
          finishBatch: (isDelivered) => void outcomes.push(isDelivered),
        }),
        hostname: "host1",
        onFault() {},
        onConfirmed() {},
        clock,
      });
      const [socket] = (await once(server, "connection")) as [Socket];
      try {
        socket.resume();
        await until(
          "the end of the batch",
          60_000,
          () => socket.readableEnded || void clock.advance(250),
          1,
        );
        await settle();
        assert.deepEqual(outcomes, []);
        finish(socket);
        await until("the outcome", 60_000, () => outcomes.length > 0, 1);
        assert.deepEqual(outcomes, [want]);
      } finally {
        socket.destroy();
        server.close();
        await sender.stop({ sendsRest: false });
      }
    });
  }
});
