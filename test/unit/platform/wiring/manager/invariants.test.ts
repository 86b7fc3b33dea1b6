import type { ReleaseInput } from "../../../../../src/gen/skep/Release.ts";
import type { TaskInput } from "../../../../../src/gen/skep/Task.ts";
import { assertReleaseChange } from "../../../../../src/platform/deploys/manager/releases/invariants.ts";
import { assertTaskChange } from "../../../../../src/store/invariants.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../../support/tables.ts";

const stopped = { desiredState: "SHUTDOWN" } as const;

table(
  "the invariants of a task",
  ([before, after]: [TaskInput, TaskInput]) => assertTaskChange(aTask(before), aTask(after)),
  {
    "allow its placement": [[{ nodeId: "", status: { state: "PENDING" } }, {}], accepted],
    "allow an adoption": [[{ ...stopped, unreachable: {} }, {}], accepted],
    "forbid another return": [[stopped, {}], refused(/cannot go/)],
    "forbid a second life": [[{ status: { state: "FAILED" } }, {}], refused(/cannot go/)],
    "forbid another slot": [[{}, { slot: 2 }], refused(/keeps its service/)],
    "forbid another node": [[{}, { nodeId: "node2" }], refused(/stays on its node/)],
    "forbid a run without a node": [[{}, { nodeId: "" }], refused(/runs on a node/)],
    "forbid another address": [
      [{}, { networks: [{ addresses: ["10.0.0.2/24"] }] }],
      refused(/keeps its addresses/),
    ],
    "forbid a wanted task that is unreachable": [
      [{}, { unreachable: {} }],
      refused(/means stopped/),
    ],
  },
);

const releaseWith = (given: ReleaseInput) =>
  completeObject("release", { id: "shop/1", state: "RELEASE_DEPLOYING", ...given });
const deployed = { state: "RELEASE_DEPLOYED", endedAt: {} } as const;

table(
  "the invariants of a release",
  ([before, after]: [ReleaseInput, ReleaseInput]) =>
    assertReleaseChange(stateWith(), releaseWith(after), releaseWith(before)),
  {
    "allow its end": [[{}, deployed], accepted],
    "forbid a way back": [[deployed, {}], refused(/no move is forgotten/)],
    "forbid another end": [
      [deployed, { ...deployed, state: "RELEASE_FAILED" }],
      refused(/is final/),
    ],
    "forbid an early success": [
      [{}, { ...deployed, steps: [{ action: "STEP_CREATE" }] }],
      refused(/after all steps/),
    ],
  },
);
