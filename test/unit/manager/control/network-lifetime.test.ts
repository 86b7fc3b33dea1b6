import { must } from "../../../../src/base/assert.ts";
import type { NetworkInput } from "../../../../src/gen/skep/Network.ts";
import type { TaskInput } from "../../../../src/gen/skep/Task.ts";
import { networkReaper } from "../../../../src/manager/control/network-reaper.ts";
import { removeNetwork, writeNewNetwork } from "../../../../src/manager/control/networks.ts";
import { aNetwork, aService, aTask } from "../../../support/fakes/builders.ts";
import { type State, stateWith } from "../../../support/fakes/states.ts";
import { accepted, refused, table } from "../../../support/tables.ts";
import { decided } from "../reconciler-steps.ts";

const doomed = { network: [aNetwork({ pendingDelete: true })] };
const member = aTask({ networks: [{ networkId: "network1" }] });

table(
  "the networks that the reaper leaves",
  (given: State) => decided(networkReaper, "network1", given).count("network"),
  {
    "not a removed one without tasks": [doomed, 0],
    "a removed one with a live task": [{ ...doomed, task: [member] }, 1],
    "one that nobody removed": [{ network: [aNetwork()] }, 1],
  },
);

table(
  "the change of a task wakes the reaper",
  (given: State) => [
    ...networkReaper.keysOf({ table: "task", kind: "remove", object: member }, stateWith(given)),
  ],
  {
    "for a removed network": [doomed, ["network1"]],
    "for no other": [{ network: [aNetwork()] }, []],
  },
);

table(
  "the removal of a network during an update",
  (target: string) => {
    const service = [
      aService({
        previousSpec: { task: { networks: [{ target }] } },
        updateStatus: { state: "UPDATING" },
      }),
    ];
    removeNetwork(stateWith({ network: [aNetwork()], service }), "backend");
  },
  {
    "is refused if a rollback needs it": ["network1", refused(/may be rolled back/)],
    "is allowed if that needs another": ["network2", accepted],
  },
);

table(
  "a new ingress network",
  (other: NetworkInput) => {
    const { spec } = aNetwork({ spec: { annotations: { name: "mesh" }, ingress: true } });
    writeNewNetwork(stateWith({ network: [aNetwork(other)] }), "new", must(spec, "the spec"));
  },
  {
    "may join plain networks": [{}, accepted],
    "may follow a removed one": [{ spec: { ingress: true }, pendingDelete: true }, accepted],
    "may not be the second": [{ spec: { ingress: true } }, refused(/already present/)],
  },
);

table(
  "what is left of a network when its removal has been accepted",
  (task: TaskInput[]) => {
    const tx = stateWith({ network: [aNetwork()], task });
    removeNetwork(tx, "backend");
    return [...tx.all("network")].map(({ pendingDelete }) => ({ pendingDelete }));
  },
  {
    "a marked network, while a task on it is still stopping": [
      [{ ...member, desiredState: "REMOVE" }],
      [{ pendingDelete: true }],
    ],
    "nothing, if that task has ended": [[aTask({ ...member, status: { state: "SHUTDOWN" } })], []],
    "nothing, if the task is on another network": [
      [aTask({ networks: [{ networkId: "network2" }] })],
      [],
    ],
  },
);

table(
  "the removal of a network",
  (given: State) => removeNetwork(stateWith({ network: [aNetwork()], ...given }), "backend"),
  {
    "is refused while a service uses it": [
      { service: [aService({ spec: { task: { networks: [{ target: "network1" }] } } })] },
      refused(/in use by service/),
    ],
    "is refused while a standalone container uses it": [
      {
        task: [
          aTask({ serviceId: "", spec: { attachment: {}, networks: [{ target: "network1" }] } }),
        ],
      },
      refused(/in use by task/),
    ],
  },
);
