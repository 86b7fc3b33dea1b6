import type { NodeAvailability } from "../../../../../../src/gen/skep/NodeAvailability.ts";
import { availabilityRisks } from "../../../../../../src/platform/problems/manager/risks/node-risks.ts";
import { aNode } from "../../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "a node takes over no tasks",
  (availability: NodeAvailability) =>
    availabilityRisks(stateWith(), aNode({ spec: { availability } })).availability?.text,
  {
    "if it is drained": ["DRAIN", /is drained/],
    "if it is paused": ["PAUSE", /is paused/],
  },
);
