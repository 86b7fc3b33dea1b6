import assert from "node:assert/strict";
import { once } from "node:events";
import { ClusterError } from "../../../../../src/base/errors.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { RenewLeasesRequest } from "../../../../../src/gen/skep/RenewLeasesRequest.ts";
import {
  afterDaemonStart,
  afterPromises,
  type HeldLease,
  leaseStepOf,
} from "../../../../../src/platform/backups/worker/leases/lease-rules.ts";
import { NodeLeases } from "../../../../../src/platform/backups/worker/leases/node-leases.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import { table } from "../../../../support/tables.ts";
import { anOrder } from "../../../../support/volumes/volume-node.ts";

const termsOf = (managers: string, restoreAfterMs = 60_000) => ({
  restoreAfterMs,
  managers: [...managers].map((id) => ({ nodeId: id, address: id })),
});
const aLease = (given: Partial<HeldLease> = {}): HeldLease => ({
  ...{ name: "data", copyId: "copy", terms: termsOf("abc"), renewedAtMs: 0, isExpired: false },
  ...given,
});

table(
  "the step of a lease",
  ([restoreAfterMs, nowMs]: [number, number]) =>
    leaseStepOf(aLease({ terms: termsOf("a", restoreAfterMs) }), nowMs),
  {
    "of one minute, just before the stop": [[60_000, 39_999], "run"],
    "of one minute, at the stop": [[60_000, 40_000], "stop"],
    "of one minute, at the kill": [[60_000, 50_000], "kill"],
    "of ten minutes, just before the stop": [[600_000, 529_999], "run"],
    "of ten minutes, just before the kill": [[600_000, 539_999], "stop"],
    "of ten minutes, at the kill": [[600_000, 540_000], "kill"],
  },
);

table(
  "promises extend a lease",
  ([managers, promised, nowMs = 5_000]: [string, string, number?]) =>
    afterPromises(aLease({ terms: termsOf(managers) }), new Set(promised), { sentMs: 4_000, nowMs })
      .renewedAtMs === 4_000,
  {
    "from the only manager": [["a", "a"], true],
    "from one of two, since the other has no quorum alone": [["ab", "a"], true],
    "not from one of three": [["abc", "a"], false],
    "from two of three": [["abc", "bc"], true],
    "from two of four": [["abcd", "ab"], true],
    "not from two of five": [["abcde", "ab"], false],
    "not from other nodes": [["abc", "axy"], false],
    "not once it has run out": [["a", "a", 40_000], false],
  },
);

table(
  "after a start of the daemon, the steps now, 4 s and 15 s later",
  ([given, isSameBoot, nowMs]: [Partial<HeldLease>, boolean, number]) => {
    const lease = afterDaemonStart(aLease(given), isSameBoot, nowMs);
    return [0, 4_000, 15_000].map((laterMs) => leaseStepOf(lease, nowMs + laterMs)).join();
  },
  {
    "a valid lease gains no time": [[{}, true, 35_000], "run,run,kill"],
    "one that is about to run out can be renewed": [[{}, true, 39_999], "run,run,kill"],
    "one that ran out meanwhile can be renewed": [[{}, true, 900_000], "run,run,stop"],
    "one that had expired stays so": [[{ isExpired: true }, true, 900_000], "kill,kill,kill"],
    "a reboot ends it": [[{ renewedAtMs: 900_000 }, false, 1_000], "stop,stop,kill"],
  },
);

describe("a node's leases", () => {
  type Managers = "leading" | "stopped" | "silent" | "revoking" | "releasing";
  const granted = [{ name: "data", copyId: "copy", terms: termsOf("a") }];
  const start = async (save: () => Promise<void> = async () => {}) => {
    const clock = new FakeClock();
    const world = {
      managers: "leading" as Managers,
      stalledMs: 0,
      step: "",
      isFrozen: false,
      canFreeze: true,
    };
    const requests: RenewLeasesRequest[] = [];
    const leases = new NodeLeases({
      store: { load: async () => ({ leases: [], isSameBoot: true }), save },
      async renew(_address, request) {
        requests.push(request);
        const { managers } = world;
        if (managers === "stopped" || managers === "silent")
          throw new ClusterError("UNAVAILABLE", managers);
        return {
          isConfirmed: true,
          granted: managers === "leading" ? granted : [],
          revokedCopyIds: managers === "revoking" ? ["copy"] : [],
        };
      },
      isDaemonStopped: async () => world.managers === "stopped",
      commands: () => [anOrder({ home: { copyId: "copy", lease: "LEASE_OFFERED" } })],
      activeCopyIdOf: () => "copy",
      fence(_name, step) {
        world.step = step;
      },
      async pause(_leases, signal) {
        if (!world.canFreeze) throw new Error("no freezer");
        world.isFrozen = true;
        await once(signal, "abort");
        world.isFrozen = false;
      },
      onConfirmed() {},
      uptimeMs: () => clock.monotonic() + world.stalledMs,
      clock,
      log: silentLogger,
    });
    await leases.load();
    leases.start();
    leases.useSession({ address: "a", id: "session" });
    await clock.run(1_000);
    const stepAfter = async (managers: Managers, ms: number) => {
      Object.assign(world, { managers, step: "" });
      await clock.run(ms);
      return world.step;
    };
    return { leases, world, requests, stepAfter };
  };

  it("outlast stopped managers, but only a leader revives one that has expired", async () => {
    const { leases, stepAfter } = await start();
    assert.equal(await stepAfter("stopped", 200_000), "");
    assert.equal(await stepAfter("silent", 42_000), "stop");
    assert.equal(await stepAfter("stopped", 10_000), "kill");
    assert.equal(leases.isValid("copy"), false);
    await stepAfter("leading", 2_000);
    assert.equal(leases.isValid("copy"), true);
  });

  // The step and the freeze, about 1 s, 5 s and 16 s after the stall.
  const stalls: Record<string, [number, Managers, string, boolean?]> = {
    "keep their tasks if the leader confirms them": [55_000, "leading", ",,"],
    "end if the copy was replaced": [3_600_000, "revoking", "kill,kill,kill"],
    "keep their tasks frozen while nobody answers": [55_000, "silent", "frozen,frozen,kill"],
    "are not revived by promises": [3_600_000, "stopped", "frozen,frozen,kill"],
    "can be renewed if they were about to run out": [38_000, "stopped", ",,"],
    "freeze nothing if they have time left": [20_000, "silent", ",,"],
    "are enforced at once if nothing can be frozen": [55_000, "silent", "kill,kill,kill", false],
  };
  for (const [name, [stalledMs, managers, want, canFreeze = true]] of Object.entries(stalls)) {
    it(`${name}, after a stall`, async () => {
      const { world, stepAfter } = await start();
      Object.assign(world, { stalledMs, canFreeze });
      const steps: string[] = [];
      for (const ms of [900, 4_100, 11_000])
        steps.push((await stepAfter(managers, ms)) + (world.isFrozen ? "frozen" : ""));
      assert.equal(steps.join(), want);
    });
  }

  it("end at once when the copy was replaced, and vanish with the policy", async () => {
    const revoked = await start();
    assert.equal(await revoked.stepAfter("revoking", 6_000), "stop");
    const released = await start();
    await released.stepAfter("releasing", 6_000);
    assert.equal(await released.stepAfter("silent", 100_000), "");
  });

  const disks = {
    fails: () => Promise.reject(new Error("ENOSPC")),
    hangs: () => new Promise<void>(() => {}),
  };
  for (const [fault, save] of Object.entries(disks)) {
    it(`are enforced but not reported as held if the write ${fault}`, async () => {
      const { requests, stepAfter } = await start(save);
      await stepAfter("leading", 20_000);
      assert.ok(requests.length > 2 && requests.every(({ held }) => held.length === 0));
      assert.equal(await stepAfter("silent", 55_000), "kill");
    });
  }
});
