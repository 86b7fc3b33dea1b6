import assert from "node:assert/strict";
import type { ServiceSpecInput } from "../../../src/gen/skep/ServiceSpec.ts";
import { rollbackSettings, rollbackWarnings } from "../../../src/model/rollback-settings.ts";
import { aServiceSpec } from "../../support/fakes/builders.ts";

const startFirst = { order: "START_FIRST", parallelism: 9 } as const;
const stopFirst = { order: "STOP_FIRST", parallelism: 2 } as const;
const noOrder = { hasNoOrder: true, parallelism: 3 };

describe("rollbackSettings", () => {
  const cases: {
    name: string;
    undone: ServiceSpecInput;
    restored?: ServiceSpecInput;
    want: string;
  }[] = [
    { name: "has defaults", undone: {}, want: "STOP_FIRST 1" },
    {
      name: "takes only the order from the update",
      undone: { update: startFirst },
      want: "START_FIRST 1",
    },
    {
      name: "keeps versions apart that the update kept apart",
      undone: { update: stopFirst },
      restored: { update: startFirst },
      want: "STOP_FIRST 1",
    },
    {
      name: "completes settings without an order",
      undone: { update: startFirst, rollback: noOrder },
      want: "START_FIRST 3",
    },
    {
      name: "obeys an order of its own",
      undone: { update: startFirst, rollback: stopFirst },
      want: "STOP_FIRST 2",
    },
    {
      name: "prefers the settings that came with the update",
      undone: { rollback: startFirst },
      restored: { rollback: stopFirst },
      want: "START_FIRST 9",
    },
    {
      name: "falls back to those of the restored spec",
      undone: { update: startFirst },
      restored: { rollback: stopFirst },
      want: "STOP_FIRST 2",
    },
  ];
  for (const { name, undone, restored = {}, want } of cases) {
    it(name, () => {
      const { order, parallelism } = rollbackSettings(aServiceSpec(undone), aServiceSpec(restored));
      assert.equal(`${order} ${parallelism}`, want);
    });
  }

  it("warns once when rollbacks are stop-first although updates are start-first", () => {
    const mixed = aServiceSpec({ update: startFirst, rollback: stopFirst });
    assert.match(rollbackWarnings(mixed, null).join(), /--rollback-order start-first/);
    assert.deepEqual(rollbackWarnings(mixed, mixed), []);
    assert.deepEqual(
      rollbackWarnings(aServiceSpec({ update: startFirst, rollback: noOrder }), null),
      [],
    );
  });
});
