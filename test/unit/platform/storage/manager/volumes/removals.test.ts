import { ClusterError } from "../../../../../../src/base/errors.ts";
import {
  planPrune,
  planRemoval,
} from "../../../../../../src/platform/storage/manager/volumes/remove-volumes.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  down,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, refused, table } from "../../../../../support/tables.ts";

const [aside, spec] = [aHolder(2, [{ state: "COPY_ASIDE" }]), aTaskSpecMounting("data")];
const two = { node: [aHolder(1), aside] };
const named = { service: [aNamedService("db", { task: spec })] };
const replaced = [{ copyId: "copy2" }, { copyId: "copy3" }];
const deletes = (...discardedCopyIds: string[]) => having({ discardedCopyIds });

table(
  "the removal of a volume",
  (given: State) => planRemoval(stateWithData(given), "data", "").volume,
  {
    "deletes all copies, and forgets them": [
      { ...two, volume: [aVolume({ replaced })] },
      having({ home: null, replaced: [], discardedCopyIds: ["copy1", "copy2"] }),
    ],
    "needs no record": [{ volume: [] }, deletes("copy1")],
    "needs no copy": [{ node: [] }, having({ home: null })],
    "needs one of both": [{ volume: [], node: [] }, refused(/no node has a volume data/)],
    "spares a device": [
      { node: [aHolder(1), aHolder(2, [{ state: "COPY_EXTERNAL" }])] },
      deletes("copy1"),
    ],
    "deletes no copy twice": [
      { ...two, volume: [aVolume({ discardedCopyIds: ["copy2"] })] },
      deletes("copy2", "copy1"),
    ],
    "is refused while a service names it": [named, refused(/service db names it/)],
    "spares that service's own volume of this name": [
      {
        ...named,
        node: [aHolder(1), aHolder(2)],
        volume: [
          aVolume(),
          aVolume({
            id: "data@db",
            home: { nodeId: "node2", copyId: "copy2" },
            users: [{ service: "db", isCurrent: true }],
          }),
        ],
      },
      deletes("copy1"),
    ],
    "is refused while a container has it": [
      { node: [aHolder(1, [{ containers: ["c"] }])] },
      refused(/container c on node host1/),
    ],
    "is refused while a task runs with it": [
      { task: [aTask({ spec })] },
      refused(/still runs with it/),
    ],
    "waits for no task on a node that is down": [
      { task: [aTask({ spec })], node: [aHolder(1, [{}], down)] },
      deletes("copy1"),
    ],
  },
);

const stopping = aTask({ id: "stopping", spec, desiredState: "REMOVE" });

table(
  "the reason that tells a client to repeat a removal",
  (given: State) => {
    try {
      return planRemoval(stateWithData(given), "data", "");
    } catch (error) {
      return error instanceof ClusterError ? error.details["reason"] : error;
    }
  },
  {
    "is given while the last task stops": [{ task: [stopping] }, "task-stopping"],
    "is not given beside a task that stays": [{ task: [stopping, aTask({ spec })] }, undefined],
    "is not given while a service names it": [{ ...named, task: [stopping] }, undefined],
    "is not given while a container has another copy": [
      { volume: [], task: [stopping], node: [aHolder(1), aHolder(2, [{ containers: ["c"] }])] },
      undefined,
    ],
  },
);

table(
  "the removal of one copy",
  ([copy, given]: [string, State]) =>
    planRemoval(stateWithData({ ...two, ...named, ...given }), "data", copy).volume,
  {
    "deletes only that": [
      ["copy2", { volume: [aVolume({ replaced })] }],
      having({
        home: { copyId: "copy1" },
        discardedCopyIds: ["copy2"],
        replaced: [{ copyId: "copy3" }],
      }),
    ],
    "spares the valid one": [["copy1", {}], refused(/is its valid one/)],
    "spares the last one of a service": [
      ["copy2", { node: [aHolder(1, [{}], down), aside] }],
      refused(/service db names it/),
    ],
    "takes the last but one": [["copy2", { node: [aside, aHolder(3)] }], deletes("copy2")],
    "knows that no task has a copy that is set aside": [
      ["copy2", { task: [aTask({ spec, nodeId: "node2" })] }],
      deletes("copy2"),
    ],
    "refuses an ambiguous id": [["copy", {}], refused(/several copies/)],
    "names the copies that exist": [["x", {}], refused(/it has copy1 on host1, copy2 on host2$/)],
    "says that there are none": [["x", { node: [] }], refused(/it has none$/)],
  },
);

table(
  "a prune",
  ([all, given]: [boolean, State]) =>
    planPrune(
      stateWithData({ ...two, volume: [aVolume({ replaced })], ...given }),
      all,
    ).removals.map(({ volume }) => volume.discardedCopyIds.join()),
  {
    "deletes a copy that is set aside": [[false, {}], ["copy2"]],
    "spares one whose replacement has no record": [[false, { volume: [aVolume()] }], []],
    "spares an active one": [[false, { node: [aHolder(1), aHolder(2)] }], []],
    "spares all if the home is lost": [[false, { node: [aHolder(1, []), aside] }], []],
    "spares all during a transfer": [[true, { volume: [aVolume({ transfer: { id: "t" } })] }], []],
    "of all deletes an unused volume": [[true, {}], ["copy1,copy2"]],
    "of all spares one with such a copy": [[true, { volume: [aVolume()] }], []],
    "of all spares the home of a service": [[true, named], ["copy2"]],
    "of all spares a volume whose node is down": [[true, { node: [aHolder(1, [{}], down)] }], []],
    "of all passes over a record without copies": [[true, { node: [] }], []],
  },
);
