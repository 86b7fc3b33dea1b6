import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import {
  desiredSlots,
  lackOfNodes,
} from "../../../../../../src/platform/monitoring/manager/service-status/desired-slots.ts";
import { aService, aServiceSpec, aTask } from "../../../../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting, down, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

const paused = aHost(1, {}, { spec: { availability: "PAUSE" } });
const service = aService({ spec: aServiceSpec({ global: {} }) });

table(
  "a global service wants",
  ([node, task]: [Node[], TaskInput?]) => {
    const view = stateWith({
      node,
      service: [service],
      task: task ? [aTask({ slot: 0, ...task })] : [],
    });
    return [desiredSlots(view, service).wanted, lackOfNodes(view, service)?.kind];
  },
  {
    "no new task on a paused node": [[[paused]], [0, "no-active-node"]],
    "the task that runs there": [
      [[paused, aHost(2)], {}],
      [2, undefined],
    ],
    "no task that waits there": [
      [[paused, aHost(2)], { status: { state: "PENDING" } }],
      [1, undefined],
    ],
    "no outdated task there": [
      [[paused, aHost(2)], { spec: aTaskSpecMounting("old"), specVersion: {} }],
      [1, undefined],
    ],
    "none on a node that is down": [[[aHost(1, {}, down)]], [0, "no-active-node"]],
  },
);
