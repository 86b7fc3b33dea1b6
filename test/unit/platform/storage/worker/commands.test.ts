import assert from "node:assert/strict";
import type { VolumeOrderInput } from "../../../../../src/gen/skep/VolumeOrder.ts";
import {
  describeCopy,
  nextFreeBytes,
} from "../../../../../src/platform/storage/worker/commands/inventory.ts";
import {
  type CopyInfo,
  nextCopyStep,
} from "../../../../../src/platform/storage/worker/commands/next-copy-step.ts";
import { findUseBlocker } from "../../../../../src/platform/storage/worker/commands/use-blocker.ts";
import {
  measurementIntervalMs,
  nextSize,
} from "../../../../../src/worker/volumes/copies/copy-sizes.ts";
import { anOrder } from "../../../../support/volumes/volume-node.ts";

const active: CopyInfo = { id: "a", state: "COPY_ACTIVE", isSealed: false };
const sealed: CopyInfo = { ...active, isSealed: true };
const external: CopyInfo = { ...active, state: "COPY_EXTERNAL" };
const aside: CopyInfo = { id: "b", state: "COPY_ASIDE", isSealed: false };
const incoming: CopyInfo = { ...aside, state: "COPY_INCOMING" };
const homeA = { home: { copyId: "a" } };
const activateB = { home: { copyId: "b", activate: true } };
const finalA = { ...homeA, send: { copyId: "a", stage: "STAGE_FINAL" } } as const;
const asideA = { setAsideCopyIds: ["a"] };

describe("nextCopyStep", () => {
  type Row = [name: string, VolumeOrderInput[], CopyInfo[], busy: string, want: string];
  const rows: Row[] = [
    ["keeps complete copies without orders", [], [active, aside], "", ""],
    ["does not seal in the first stage", [{ send: { copyId: "a" } }], [active], "", ""],
    ["seals in the final stage, while a task runs", [finalA], [active], "a", "seal a"],
    ["lifts the seal of an undone move", [homeA], [sealed], "", "unseal a"],
    ["keeps the seal of a replaced copy that is busy", [asideA], [sealed], "a", ""],
    ["seals a replaced copy that is busy", [asideA], [active], "a", "seal a"],
    ["sets a replaced copy aside", [asideA], [sealed], "", "set aside a"],
    ["makes room for the chosen copy", [activateB], [active, aside], "", "set aside a"],
    ["makes no room for a copy that is missing", [activateB], [active], "", ""],
    ["activates", [activateB], [aside], "", "activate b"],
    ["never activates an unfinished copy", [activateB], [incoming], "", ""],
    ["leaves a volume with a device alone", [activateB], [external, aside], "", ""],
    ["keeps the home of another order", [homeA, activateB, asideA], [active, aside], "", ""],
    ["never discards a home", [{ ...homeA, discardCopyIds: ["a"] }], [active], "", ""],
    ["discards an active copy", [{ discardCopyIds: ["a"] }], [active], "", "discard a"],
    ["deletes an unfinished copy without an order", [], [incoming], "", "discard b"],
    ["waits until its transfer has let go of it", [], [incoming], "b", ""],
  ];
  for (const [name, orders, copies, busy, want] of rows) {
    it(name, () => {
      const step = nextCopyStep(orders.map(anOrder), copies, ({ id }) => id === busy);
      assert.equal(step === undefined ? "" : `${step.kind} ${step.copy.id}`, want);
    });
  }
});

describe("findUseBlocker", () => {
  const ownB = { home: { copyId: "b", neededBy: ["db"] } };
  const leased = { home: { copyId: "a", lease: "LEASE_REQUIRED" } } as const;
  type Row = [
    string,
    VolumeOrderInput[] | undefined,
    CopyInfo | undefined,
    want: string,
    isLeaseValid?: boolean,
  ];
  const rows: Row[] = [
    ["a required lease that the node lacks", [leased], active, "wait"],
    ["a valid lease", [leased], active, "go", true],
    ["an expired lease", [homeA], active, "wait", false],
    [
      "a lease that is only offered",
      [{ home: { copyId: "a", lease: "LEASE_OFFERED" } }],
      active,
      "go",
    ],
    ["before the orders", undefined, active, "wait"],
    ["a device before the orders", undefined, external, "go"],
    ["a volume that the cluster does not track", [], undefined, "go"],
    ["the first task", [{ home: {} }], undefined, "go"],
    ["the home", [homeA], active, "go"],
    ["a missing home", [homeA], undefined, "refuse"],
    ["another copy", [activateB], active, "refuse"],
    ["the home of another service with the same name", [homeA, ownB], active, "refuse"],
    ["a replaced copy", [asideA], active, "refuse"],
    ["a seal that is ordered", [finalA], active, "wait"],
    ["a seal that is not lifted yet", [homeA], sealed, "wait"],
  ];
  for (const [name, orders, copy, want, isLeaseValid] of rows) {
    it(`${name}: ${want}`, () => {
      const said = findUseBlocker({
        isLeaseValid,
        name: "data",
        service: "db",
        commands: orders?.map(anOrder),
        copy,
      });
      assert.equal(said === undefined ? "go" : said.isTransient ? "wait" : "refuse", want);
    });
  }
});

describe("the figures of an inventory", () => {
  it("report a size that goes up and down a few times a minute", () => {
    let size = nextSize(undefined, 100, 0);
    const reported = [105, 200, 100, 200, 100, 200, 100].map((bytes, at) => {
      size = nextSize(size, bytes, at * 15_000);
      return size.bytes;
    });
    assert.deepEqual(reported, [100, 200, 100, 200, 200, 200, 100]);
  });

  it("are measured less often the longer that takes", () => {
    assert.deepEqual([0, 1_000, 60_000].map(measurementIntervalMs), [3_000, 103_000, 3_600_000]);
  });

  it("ignore small changes of the free space", () => {
    assert.deepEqual([nextFreeBytes(1e9, 0.96e9), nextFreeBytes(1e9, 0.9e9)], [1e9, 0.9e9]);
    assert.equal(nextFreeBytes(4096, 0), 4096);
  });

  it("keep the policy when other labels are too long", () => {
    const labels = { "skep.a": "x".repeat(2_030), "skep.volume": "stay" };
    const copy = { ...active, name: "data", dataPath: "", labels, isEmpty: true, sinceMs: 0 };
    assert.deepEqual(describeCopy(copy, 0, []).labels, { "skep.volume": "stay" });
  });
});
