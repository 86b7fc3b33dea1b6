import type { NodeInput } from "../../../../src/gen/skep/Node.ts";
import type { PortConfigInput } from "../../../../src/gen/skep/PortConfig.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { countTasks } from "../../../../src/manager/control/service-counts.ts";
import { withHeldPortNotes } from "../../../../src/platform/wiring/manager/control/held-port-notes.ts";
import { aNode, aService, aServiceSpec, aTask } from "../../../support/fakes/builders.ts";
import { aHost, down, stateWith } from "../../../support/fakes/states.ts";
import { table } from "../../../support/tables.ts";

const heldPorts = [{ port: "80/tcp", program: "nginx" }];
const publishing = (port: PortConfigInput) => ({
  endpoint: { ports: [{ publishedPort: 80, publishMode: "INGRESS" as const, ...port }] },
});

table(
  "the note of a port that a program keeps",
  ([task, node]: [TaskInput, NodeInput?]) =>
    withHeldPortNotes([aTask({ ...publishing({}), ...task })], [aHost(1, { heldPorts }, node)])[0]
      ?.status?.err,
  {
    "names both": [[{}], /^nginx on host1 keeps port 80/],
    "hides no error": [[{ status: { state: "RUNNING", err: "own" } }], "own"],
    "is only for running tasks": [[{ status: { state: "READY" } }], ""],
    "is only for that port": [[publishing({ publishedPort: 81 })], ""],
    "is only for the mesh": [[publishing({ publishMode: "HOST" })], ""],
    "is not from a node that is down": [[{}, down], ""],
    "is not from a new node": [[{}, { description: null }], ""],
  },
);

const done = {
  desiredState: "COMPLETE",
  status: { state: "COMPLETE" },
  jobIteration: { index: 2 },
} as const;

table(
  "the desired, running and completed tasks",
  ([given, tasks]: [ServiceInput, TaskInput[]]) => {
    const service = aService(given);
    const counts = countTasks(
      stateWith({
        node: [aNode()],
        service: [service],
        task: tasks.map((task, at) => aTask({ id: `t${at}`, ...task })),
      }),
      service,
    );
    return [counts.desiredTasks, counts.runningTasks, counts.completedTasks];
  },
  {
    "of a replicated service": [
      [{}, [{}, done]],
      [1, 1, 0],
    ],
    "of a stopped one": [
      [{ stopped: true }, []],
      [0, 0, 0],
    ],
    "of a global one": [
      [{ spec: aServiceSpec({ global: {} }) }, [{}, {}, { desiredState: "SHUTDOWN" }]],
      [2, 3, 0],
    ],
    "of a global job's present run": [
      [
        { spec: aServiceSpec({ globalJob: {} }), jobStatus: { jobIteration: { index: 2 } } },
        [
          done,
          done,
          { ...done, nodeId: "node2", status: { state: "READY" } },
          { ...done, jobIteration: { index: 1 } },
        ],
      ],
      [2, 0, 2],
    ],
  },
);
