import type { LogSelector } from "../../../../src/gen/skep/LogSelector.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { isSelected, selectedNodes } from "../../../../src/manager/logs/log-selection.ts";
import { aTask } from "../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../support/fakes/states.ts";
import { type Parts, partOf, table } from "../../../support/tables.ts";

const selector = (given: Parts<LogSelector>) =>
  partOf<LogSelector>({ taskIds: [], nodeIds: [], serviceIds: ["service1"], ...given });

table("the logs of a service", (given: TaskInput) => isSelected(aTask(given), selector({})), {
  "include its task": [{}, true],
  "omit one without a node": [{ nodeId: "" }, false],
  "omit other services": [{ serviceId: "other" }, false],
});

table(
  "the nodes that are asked",
  (given: Parts<LogSelector>) => [
    ...selectedNodes(
      stateWith({ task: [aTask()], node: [aHost(1), aHost(2, { proxy: {} })] }),
      selector(given),
    ),
  ],
  {
    "have the tasks": [{}, ["node1"]],
    "have a proxy, for an access log": [{ accessLogOf: "web" }, ["node2"]],
  },
);
