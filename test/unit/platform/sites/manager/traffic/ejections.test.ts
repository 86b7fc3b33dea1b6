import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { UpdateState } from "../../../../../../src/gen/skep/UpdateState.ts";
import { ejectionProblems } from "../../../../../../src/platform/problems/manager/detection/ejection-problems.ts";
import { ejectionPolicy } from "../../../../../../src/platform/sites/manager/traffic/ejections.ts";
import { observe } from "../../../../../../src/platform/sites/worker/traffic/ejection/observations.ts";
import { aNode, aService, aTask } from "../../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

table(
  "a proxy may eject",
  (state: UpdateState | undefined) => {
    const tasks = [
      aTask({ id: "old", specVersion: { index: 0 }, spec: { container: { image: "old" } } }),
      aTask({ id: "new" }),
    ];
    const policy = state && ejectionPolicy(aService({ updateStatus: { state } }), tasks, new Map());
    const waiting = { before: new Map(), after: new Map() };
    return ["old", "new"].filter(
      (taskId) =>
        observe(partOf({ taskId, status: "", checkStatus: "" }), waiting, policy).isEjectable,
    );
  },
  {
    "only old tasks during an update": ["UPDATING", ["old"]],
    "all while it is paused": ["UPDATE_PAUSED", ["old", "new"]],
    "all during a rollback": ["ROLLBACK_STARTED", ["old", "new"]],
    "none under a leader that sends no policy": [undefined, []],
  },
);

table(
  "an ejected replica",
  ({ node, task }: { node?: NodeInput; task?: TaskInput }) => {
    const memory = createMemoryStore();
    const ejections = { tasks: [{ taskId: "task1", reason: "EJECTED_HANGING" as const }] };
    for (const id of "ab")
      memory.seed("node", aNode({ id, description: { hostname: id, ejections }, ...node }));
    memory.seed("service", aService());
    memory.seed("task", aTask(task));
    return ejectionProblems(memory.store.view());
  },
  {
    "is one problem for all proxies": [
      {},
      having([{ text: /^the routes on a.* b have ejected web\.1 \(does not answer\)/ }]),
    ],
    "is none once it stops": [{ task: { desiredState: "SHUTDOWN" } }, []],
    "is none by the last report of a dead node": [{ node: { status: { state: "DOWN" } } }, []],
  },
);
