import type { ExecCommand } from "../../../../../src/gen/skep/ExecCommand.ts";
import type { VolumeFilesRequest } from "../../../../../src/gen/skep/VolumeFilesRequest.ts";
import { resolveExecTarget } from "../../../../../src/platform/exec/manager/exec-target.ts";
import { aTask } from "../../../../support/fakes/builders.ts";
import {
  aHolder,
  aVolume,
  down,
  type State,
  stateWithData,
} from "../../../../support/fakes/states.ts";
import { type Parts, partOf, refused, table } from "../../../../support/tables.ts";

const ended = { task: [aTask({ status: { state: "FAILED" } })] };

table(
  "the node of a command",
  ([command, given]: [Parts<ExecCommand>, State?]) =>
    resolveExecTarget(
      stateWithData({ task: [aTask()], ...given }),
      partOf({ taskId: "task1", ...command }),
    ).nodeId,
  {
    "is that of its task": [[{}], "node1"],
    "is none if the task has ended": [[{}, ended], refused(/is not running/)],
    "is that of a one-off task in any state": [[{ oneOff: {} }, ended], "node1"],
    "is the one that a build names": [[{ build: { nodeId: "host2" } }], "node2"],
  },
);

const twice = { volume: [], node: [aHolder(1), aHolder(2)] };
const moving = { volume: [aVolume({ transfer: { kind: "TRANSFER_MOVE", toNodeId: "node2" } })] };

table(
  "the copy whose files a command gets",
  ([request, given]: [Partial<VolumeFilesRequest>, State?]) =>
    resolveExecTarget(
      stateWithData(given),
      partOf({ volumeFiles: { volume: "data", node: "", action: "read", ...request } }),
    ).command.volumeFiles?.copyId,
  {
    "is the active one of that name": [
      [
        {},
        { node: [aHolder(1, [{ id: "a", name: "other" }, { id: "b", state: "COPY_ASIDE" }, {}])] },
      ],
      "copy1",
    ],
    "may be on a device": [
      [{}, { volume: [], node: [aHolder(1, [{ state: "COPY_EXTERNAL" }])] }],
      "copy1",
    ],
    "must exist": [[{ volume: "other" }], refused(/not found/)],
    "must be on the named node": [[{ node: "host2" }], refused(/is on host1, not on host2/)],
    "is not guessed": [[{}, twice], refused(/choose one with --node/)],
    "is chosen by its node": [[{ node: "host2" }, twice], "copy2"],
    "is none before the first task": [
      [
        { node: "host1" },
        { node: [aHolder(1, [])], volume: [aVolume({ home: { nodeId: "node1" } })] },
      ],
      refused(/no folder yet/),
    ],
    "can be read during a move": [[{}, moving], "copy1"],
    "cannot be written then": [[{ action: "write" }, moving], refused(/not ready, but moving/)],
    "cannot be read while its node is down": [
      [{}, { node: [aHolder(1, [{}], down)] }],
      refused(/not ready, but unreachable/),
    ],
  },
);
