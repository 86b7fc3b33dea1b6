import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { divergedDataProblems } from "../../../../../../src/platform/problems/manager/detection/diverged-data.ts";
import { aService, aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "the report of a stopped task whose anonymous volume has diverged",
  (given: TaskInput) => {
    const service = aService();
    const stopped = { hasDiverged: true, desiredState: "SHUTDOWN", nodeId: "node1" } as const;
    const task = aTask({ ...stopped, ...given });
    const view = stateWith({ node: [aHost(1)], service: [service], task: [task] });
    const [problem] = divergedDataProblems(view, service);
    return (
      problem &&
      /wrote (\w+) a failover .* node host1, where "skep inspect \w+"/.exec(problem.text)?.[1]
    );
  },
  {
    "names the original's data": [{}, "before"],
    "names the replacement's data": [{ desiredState: "REMOVE" }, "during"],
    "ends with an update": [{ spec: aTaskSpec({ container: { image: "other" } }) }, undefined],
    "needs the mark": [{ hasDiverged: false }, undefined],
  },
);
