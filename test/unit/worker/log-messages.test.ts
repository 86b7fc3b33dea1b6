import assert from "node:assert/strict";
import type { LogMessage, LogMessageInput } from "../../../src/gen/skep/LogMessage.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import type { LogEntry } from "../../../src/runtime/logs/log-parser.ts";
import { linesOf, logPushes } from "../../../src/worker/logs/log-messages.ts";

describe("log lines on their way to a manager", () => {
  const codec = messageCodec<LogMessageInput, LogMessage>("LogMessage");
  const lines: LogEntry[] = Array.from({ length: 3000 }, (_, n) => ({
    atMs: 1_700_000_000_123 + n * 1000,
    nanos: 123_456_789,
    stream: n % 3 === 0 ? "stderr" : "stdout",
    data: Buffer.alloc(n % 100 === 0 ? 2 ** 18 : n % 7, n),
    isContext: n % 5 === 0,
  }));

  for (const takesBatches of [true, false]) {
    it(`arrive unchanged, in bounded pushes of ${takesBatches ? "batches" : "single lines"}`, () => {
      const pushes = [...logPushes(lines, { taskId: "t" }, takesBatches)].map((messages) =>
        messages.map(codec.encode),
      );
      assert.ok(pushes.every((messages) => Buffer.concat(messages).length < 2 ** 19));
      const messages = pushes.flat().map(codec.decode);
      assert.equal(messages.length, takesBatches ? pushes.length : lines.length);
      assert.deepEqual(messages.flatMap(linesOf), lines);
    });
  }
});
