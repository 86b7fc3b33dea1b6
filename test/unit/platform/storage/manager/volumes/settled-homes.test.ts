import { asideLabel } from "../../../../../../src/api/syntax/managed-volume.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { listVolumes } from "../../../../../../src/platform/storage/manager/volumes/list-volumes.ts";
import {
  oldCopyRetentionMs,
  refreshVolume,
} from "../../../../../../src/platform/storage/manager/volumes/refresh-volume.ts";
import { volumeAssignments } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import { aCluster, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  down,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { aMounter, aMove, aTaskOf, homeOn, stopped, usedBy } from "./mounting-services.ts";

const db = aMounter("db");
const settled = ([volume, given]: [VolumeInput, State]) =>
  refreshVolume(stateWithData(given), aVolume({ ...usedBy("db"), ...volume }));
const hasRun = { ...stopped, status: { ...stopped.status, runningAt: { seconds: 1 } } };

table(
  "the first home, before its copy is known",
  (given: State) =>
    settled([
      { home: homeOn(1, ""), discardedCopyIds: ["old"] },
      { node: [aHolder(1, [])], ...given },
    ])?.home?.copyId,
  {
    "takes the reported copy": [{ node: [aHolder(1)] }, "copy1"],
    "takes no discarded copy": [{ node: [aHolder(1, [{ id: "old" }])] }, undefined],
    "stays on a node that is down": [{ node: [aHolder(1, [], down)] }, ""],
    "stays on a node that reports no volumes": [{ node: [aHost(1)] }, ""],
    "stays with a task": [{ task: [aTaskOf(db)] }, ""],
    "stays after a task has run": [{ task: [aTaskOf(db, hasRun)] }, ""],
    "ends if its task has never run": [{ task: [aTaskOf(db, stopped)] }, undefined],
    "ends if only tasks without the volume have run": [{ task: [aTask(hasRun)] }, undefined],
  },
);

const removing = (...copies: VolumeCopyInput[]) =>
  aHost(1, { volumes: { removedCopyIds: ["copy1"], copies } });

table("a home", (node: Node[]) => settled([{}, { node }])?.home?.nodeId, {
  "ends with the removal of its copy": [[removing()], undefined],
  "stays if the copy is back": [[removing({ id: "copy1", name: "data" })], "node1"],
  "outlasts its node": [[], "node1"],
  "follows the copy to a new node id": [[aHolder(2, [{ id: "copy1" }])], "node2"],
});

const replaced = [{ copyId: "copy2", nodeId: "node2", expires: true, at: { seconds: 1 } }];
const cluster = [aCluster({ agreedTime: { at: toTimestamp(1_000 + oldCopyRetentionMs) } })];
const spared = having({ replaced: [{ copyId: "copy2" }], discardedCopyIds: [] });

table(
  "a copy that a move has left a week ago",
  (node: Node[]) => settled([{ replaced }, { node, cluster }]),
  {
    "is deleted": [[aHolder(1), aHolder(2)], having({ replaced: [], discardedCopyIds: ["copy2"] })],
    "stays while the home reports no volumes": [[aHost(1), aHolder(2)], spared],
    "is remembered on a removed node": [[aHolder(1)], spared],
    "is forgotten once its node lacks it": [
      [aHolder(1), aHolder(2, [])],
      having({ replaced: [], discardedCopyIds: [] }),
    ],
  },
);

table(
  "the assignment of a volume",
  ([key, node]: [Parameters<typeof volumeAssignments.itemOf>[0], Node]) =>
    volumeAssignments.itemOf(key, node.id, stateWithData({ node: [node] })),
  {
    "names the copy to its home": [
      ["volume/data", aHolder(1)],
      having({ item: "volume", volume: { home: { copyId: "copy1" } } }),
    ],
    "names the home to other nodes": [
      ["volume/data", aHolder(2)],
      having({ volume: { home: null, homeElsewhere: "host1" } }),
    ],
    "is not for a node that reports no volumes": [["volume/data", aHost(1)], undefined],
    "ends with the volume": [["volume/gone", aHolder(1)], undefined],
    "is not that of a secret with its id": [["secret/data", aHolder(1)], undefined],
  },
);

const sized = aHolder(1, [{ sizeBytes: 500 }]);
const aside = (origin: string) => ({
  volume: [],
  node: [aHolder(1, [{ labels: { [asideLabel]: origin } }])],
});

table(
  "the list shows a volume",
  ([volume, given]: [VolumeInput, State?]) =>
    listVolumes(
      stateWithData({
        service: [db],
        node: [sized, aHolder(2)],
        volume: [aVolume(volume)],
        ...given,
      }),
    )[0],
  {
    "as undecided between two copies": [
      [{ home: null, ...usedBy("db") }],
      having({ state: "undecided" }),
    ],
    "as new before its first task": [
      [{ home: null, ...usedBy("db") }, { node: [] }],
      having({ state: "new" }),
    ],
    "as moving, with its size": [
      [{ transfer: aMove }],
      having({ state: "moving", transfer: { totalBytes: 500 }, otherCopies: [] }),
    ],
    "as waiting for a job": [
      [{ transfer: aMove }, { task: [aTaskOf(db, { jobIteration: { index: 1 } })] }],
      having({ note: /waits for a job/ }),
    ],
    "as being restored from nothing": [
      [{ home: null, transfer: { ...aMove, kind: "TRANSFER_RESTORE" } }, { node: [] }],
      having({ state: "restoring" }),
    ],
    "as switching, with nothing to copy": [
      [{ transfer: { ...aMove, kind: "TRANSFER_USE", stage: "STAGE_FINAL" } }],
      having({
        state: "switching",
        note: /its tasks stop$/,
        transfer: { totalBytes: 0 },
        otherCopies: [{ id: "copy2" }],
      }),
    ],
    "as blocked rather than split": [
      [{ obstacle: "no room", users: [{ service: "db", isSplit: true }] }],
      having({ note: /but no room$/ }),
    ],
    "with the way back into a volume": [
      [{}, aside("rows/sub")],
      having({ note: /cp data:\/ rows:\/sub"$/ }),
    ],
    "with the way back into a host folder": [
      [{}, aside("/srv")],
      having({ note: /cp data:\/ FOLDER"$/ }),
    ],
  },
);
