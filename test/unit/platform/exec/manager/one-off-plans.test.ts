import type { ExecCommand } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { ServiceSpecInput } from "../../../../../src/gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../../src/gen/skep/Task.ts";
import { planOneOff } from "../../../../../src/platform/exec/manager/one-off/plan-task.ts";
import { aService, aServiceSpec, aTask, aTaskSpec } from "../../../../support/fakes/builders.ts";
import { aHost, aTaskSpecMounting, stateWith } from "../../../../support/fakes/states.ts";
import { having, type Parts, partOf, refused, table } from "../../../../support/tables.ts";

const bind = aTaskSpecMounting("/srv", { type: "BIND" });
const own = { task: aTaskSpec({ container: { image: "db:1", user: "db", dir: "/db" } }) };

table(
  "the task of a one-off command",
  ([spec, command, task = []]: [ServiceSpecInput, Parts<ExecCommand>?, Task[]?]) => {
    const view = stateWith({
      node: [aHost(1), aHost(2)],
      service: [aService({ spec: aServiceSpec(spec) })],
      task,
    });
    const oneOff = {
      serviceId: "web",
      specVersion: 1,
      slot: 0,
      entrypoint: [],
      ...command?.oneOff,
    };
    return planOneOff(
      view,
      partOf({ args: ["ls"], user: "", workingDir: "", ...command, oneOff }),
      { nowMs: 0, newId: () => "new" },
    ).task;
  },
  {
    "has the service's user and folder": [
      [own],
      having({ slot: 1, spec: { container: { user: "db", dir: "/db" } } }),
    ],
    "prefers those of the command": [
      [own, { user: "me", workingDir: "/me" }],
      having({ spec: { container: { user: "me", dir: "/me" } } }),
    ],
    "has no slot in a global service": [[{ global: {} }], having({ slot: 0 })],
    "takes none in a global job": [
      [{ globalJob: {} }, { oneOff: { slot: 1 } }],
      refused(/has no slot 1/),
    ],
    "gets room only within the limits that are set": [
      [{ task: aTaskSpec({ resources: { limits: { pids: 4 } } }) }],
      having({ spec: { resources: { limits: { pids: 20, memoryBytes: 0 } } } }),
    ],
    "runs beside any task that has its folder": [
      [{ task: bind }, {}, [aTask({ spec: bind, slot: 2, nodeId: "node2" })]],
      having({ nodeId: "node2" }),
    ],
    "runs anywhere with an anonymous volume": [
      [{ task: aTaskSpecMounting("") }, {}, [aTask()]],
      having({ nodeId: "" }),
    ],
    "gives its arguments to the service's entrypoint": [
      [{ task: { container: { image: "db:1", command: ["init"], args: ["serve"] } } }],
      having({ spec: { container: { command: ["init"], args: ["ls"] } } }),
    ],
    "obeys the service's constraints": [
      [{ task: aTaskSpec({ placement: { constraints: ["node.role==worker"] } }) }],
      having({ spec: { placement: { constraints: ["node.role==worker"] } } }),
    ],
    "is bound to the node of its own slot": [
      [
        { task: bind, replicated: { replicas: 2 } },
        { oneOff: { slot: 2 } },
        [aTask({ spec: bind }), aTask({ id: "task2", spec: bind, slot: 2, nodeId: "node2" })],
      ],
      having({ nodeId: "node2", spec: { placement: null } }),
    ],
    "gets no limit of processes and no reservation of its own": [
      [{ task: aTaskSpec({ resources: { limits: { nanoCpus: 1e9 } } }) }],
      having({ spec: { resources: { limits: { pids: 0 }, reservations: null } } }),
    ],
  },
);
