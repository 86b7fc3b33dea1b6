import assert from "node:assert/strict";
import { ClusterError } from "../../../../src/base/errors.ts";
import { type ControlApi, createControlApi } from "../../../../src/manager/control/control-api.ts";
import type { ControlMethods } from "../../../../src/manager/control/methods.ts";
import { createControl } from "../../../../src/platform/wiring/manager/control/all-methods.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../support/fakes/memory-proposer.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

const noLeader = /^The swarm does not have a leader\..*managers are online\.$/;
const isOpen =
  /^The swarm does not have a leader\..*It is unknown.*: check before you repeat it\.$/;

describe("a write while the other managers disappear", () => {
  const clock = new FakeClock();
  const random = seededRandom(1);
  const { store } = createMemoryStore(clock);
  const never = new Promise<never>(() => {});

  /** The Control API of a manager that is the leader until `createConfig` has returned or some time has passed. */
  function apiWith(createConfig: () => Promise<never>): ControlApi {
    const methods = createControl({ store, readBarrier: async () => {}, clock, random });
    const leading = { ...methods, createConfig } as ControlMethods;
    const untilMs = clock.monotonic() + 2_000;
    return createControlApi({
      local: () => (clock.monotonic() < untilMs ? leading : undefined),
      leaderAddress: () => undefined,
      leaderlessMs: () => clock.monotonic() - untilMs,
      store,
      channels: { unary: () => assert.fail("there is nobody to call") },
      clock,
      random,
    });
  }

  const cases = [
    { name: "that is never confirmed", call: () => never, want: isOpen },
    {
      name: "that raft abandons",
      call: async () => {
        await new Promise<void>((resolve) => void clock.setTimer(4_000, resolve));
        throw new ClusterError("UNAVAILABLE", "?", { details: { outcome: "unknown" } });
      },
      want: isOpen,
    },
    {
      name: "that was certainly not committed",
      call: async () => {
        await new Promise<void>((resolve) => void clock.setTimer(2_000, resolve));
        throw new ClusterError("NOT_LEADER", "not made");
      },
      want: noLeader,
    },
  ];
  for (const { name, call, want } of cases) {
    it(`fails within 5 s, and the error says whether a change ${name} may have been made`, async () => {
      let error: unknown;
      const config = { name: "a", data: Buffer.from("x") };
      apiWith(call)
        .createConfig({ spec: config } as never)
        .catch((thrown: unknown) => {
          error = thrown;
        });
      await clock.run(5_000);
      assert.ok(error instanceof ClusterError, "no answer after 5 s");
      assert.equal(error.code, "UNAVAILABLE");
      assert.match(error.message, want);
    });
  }
});
