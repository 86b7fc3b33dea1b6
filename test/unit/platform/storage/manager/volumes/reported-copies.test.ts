import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { listVolumes } from "../../../../../../src/platform/storage/manager/volumes/list-volumes.ts";
import {
  oldCopyRetentionMs,
  refreshVolume,
} from "../../../../../../src/platform/storage/manager/volumes/refresh-volume.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aVolume,
  down,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aMove,
  aVolumeNamed,
  homeOn,
  pending,
  stopped,
  usedBy,
  volumeIn,
} from "./mounting-services.ts";
import { db, running, type Situation, stateOf } from "./used-volumes.ts";

const settled = (volume: VolumeInput, given: State = {}) => {
  const view = stateOf([volume, given]);
  return refreshVolume(view, volumeIn(view));
};
const upgrading = { node: [aHolder(1), aHost(2)] };
const twoCopies = { node: [aHolder(1), aHolder(2)] };

table(
  "an existing copy becomes the home",
  ([volume, given]: Situation) => settled({ home: null, ...volume }, given)?.home?.copyId,
  {
    "if it is the only one": [[{}], "copy1"],
    "not if there are two": [[{}, twoCopies], undefined],
    "not without a user": [[usedBy()], undefined],
    "not during a transfer": [[{ transfer: aMove }], undefined],
    "not while a task runs": [[{}, running(db, { nodeId: "node2" })], undefined],
    "after that has stopped": [[{}, running(db, stopped)], "copy1"],
    "not during an upgrade": [[{}, upgrading], undefined],
    "even then if a task needs it": [[{}, { ...upgrading, ...running(db, pending) }], "copy1"],
  },
);

table("a home keeps its node", (node: Node[]) => settled({}, { node })?.home?.nodeId, {
  "while that is up, even without the copy": [
    [aHolder(1, []), aHolder(2, [{ id: "copy1" }])],
    "node1",
  ],
  "if the copy is on a node that is down": [[aHolder(2, [{ id: "copy1" }], down)], "node1"],
  "if only another copy is left": [[aHolder(2)], "node1"],
});

const arriving = { home: { ...homeOn(1), isNew: true } };
const holding = (copy: VolumeCopyInput) => ({ node: [aHolder(1, [copy])] });
const remains = having({ id: "data" });
const replaced = [{ copyId: "copy2", nodeId: "node2", expires: true, at: { seconds: 1 } }];
const expiresAt = toTimestamp(1_000 + oldCopyRetentionMs);

table(
  "the record of an unused volume",
  ([volume, given]: Situation) => settled({ users: [], ...volume }, given),
  {
    "stays with a home": [[{}], remains],
    "stays with a transfer": [[{ home: null, transfer: aMove }], remains],
    "stays to distrust what a removed home has left": [[{ home: null, hadHome: true }], remains],
    "ends if nothing is left": [[{ home: null, hadHome: true }, { node: [] }], undefined],
    "ends if it never had a home": [[{ home: null }, twoCopies], undefined],
    "waits for no restore once it has a home": [
      [{ mayHaveBackup: true }],
      having({ mayHaveBackup: false }),
    ],
    "notes that the new copy is active": [[arriving], having({ home: { isNew: false } })],
    "takes no other copy for that": [[arriving, holding({ id: "old" })], having(arriving)],
    "does not take a lost copy for new": [
      [{}, holding({ id: "old" })],
      having({ home: { isNew: false } }),
    ],
    "notes the copy's generation": [
      [{}, holding({ generation: 3 })],
      having({ home: { generation: 3 } }),
    ],
    "lets no copy expire during a transfer": [
      [
        { replaced, transfer: aMove },
        { ...twoCopies, cluster: [aCluster({ agreedTime: { at: expiresAt } })] },
      ],
      having({ discardedCopyIds: [] }),
    ],
  },
);

const inUse = { containers: ["c"] };

table(
  "the list of a volume with a second copy",
  ([volume, copy = {}]: [VolumeInput, VolumeCopyInput?]) =>
    listVolumes(stateWith({ volume: [aVolume(volume)], node: [aHolder(1), aHolder(2, [copy])] })),
  {
    "tells of a split": [
      [{ users: [{ service: "db", isSplit: true }] }],
      having([{ note: /does not follow service db/ }]),
    ],
    "omits a copy that is being deleted": [
      [{ discardedCopyIds: ["copy2"] }, inUse],
      having([{ otherCopies: [] }]),
    ],
    "has it without a home or users": [[{ home: null }], having([{ state: "undecided" }])],
    "says when a replaced copy expires": [
      [{ replaced }, inUse],
      having([{ otherCopies: [{ expiresAt }] }]),
    ],
    "gives no time for one that stays": [
      [{ replaced: [{ copyId: "copy2" }] }],
      having([{ otherCopies: [{ expiresAt: null }] }]),
    ],
    "has a container's own copy apart": [
      [{ replaced: [{ copyId: "old" }] }, inUse],
      having([{ nodeId: "node1" }, { nodeId: "node2" }]),
    ],
  },
);

table(
  "the list of several volumes",
  (ref: string) =>
    listVolumes(
      stateWith({ volume: [aVolumeNamed("log"), aVolume(), aVolume({ id: "data@db" })] }),
      ref,
    ).map(({ id }) => id),
  {
    "is sorted by id": ["", ["data", "data@db", "log"]],
    "is narrowed to one id": ["data@db", ["data@db"]],
  },
);
