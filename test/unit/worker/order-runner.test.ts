import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { silentLogger as log } from "../../../src/base/log.ts";
import { OrderRunner } from "../../../src/worker/agent/order-runner.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";

describe("OrderRunner", () => {
  it("carries out an order once, and repeats its report after a failure and to a new leader", async () => {
    const clock = new FakeClock();
    const calls: unknown[] = [];
    const channels = {
      async unary(leader: string, _service: string, _method: string, request: unknown) {
        if (calls.push([leader, request]) === 1) throw new Error("lost");
        return {} as never;
      },
    };
    let runs = 0;
    const kind = { method: "ReportProbes", carryOut: async () => ({ run: ++runs }) };
    const runner = new OrderRunner(kind, { channels, clock, log });
    for (const leader of ["a", "b"]) {
      runner.connected(leader);
      runner.follow([{ id: "o" }]);
      runner.follow([{ id: "o" }]);
      await setImmediate();
      clock.advance(5_000);
      await setImmediate();
    }
    assert.deepEqual(
      calls,
      ["a", "a", "b"].map((leader) => [leader, { orderId: "o", run: 1 }]),
    );
  });
});
