import type { VolumeOrder } from "../../../../../src/gen/skep/VolumeOrder.ts";
import { isOutdatedBy } from "../../../../../src/platform/storage/worker/commands/generations.ts";
import { describeCopy } from "../../../../../src/platform/storage/worker/commands/inventory.ts";
import {
  findUseBlocker,
  type VolumeUse,
} from "../../../../../src/platform/storage/worker/commands/use-blocker.ts";
import { partOf, table } from "../../../../support/tables.ts";

const order = partOf<VolumeOrder>({ home: { copyId: "a", generation: 5, neededBy: [] } });
type Found = VolumeUse["copy"];

table(
  "a task whose valid copy is not on the node",
  (copy: Found) => findUseBlocker({ name: "data", service: "db", commands: [order], copy })?.reason,
  {
    "gets no empty volume": [undefined, /is missing/],
    "gets no other copy": [partOf<Found>({ id: "b" }), /is not the volume that has this name/],
  },
);

table("whether a later generation outdates", (copy: Found) => isOutdatedBy(order, copy), {
  "the same copy": [partOf<Found>({ id: "a", generation: 1 }), true],
  "another copy": [partOf<Found>({ id: "b", generation: 1 }), false],
  "a missing copy": [undefined, false],
});

table(
  "the generation that managers learn",
  (given: { generation?: number }) =>
    Object.entries(describeCopy(partOf({ labels: {}, sinceMs: 0, ...given }), 0, [])).filter(
      ([key]) => key === "generation",
    ),
  {
    "may be zero": [{ generation: 0 }, [["generation", 0]]],
    "is left out if there is none": [{}, []],
  },
);
