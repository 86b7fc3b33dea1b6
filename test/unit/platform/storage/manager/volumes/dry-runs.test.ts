import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import {
  pinForPreview,
  previewNotes,
} from "../../../../../../src/platform/storage/manager/volumes/preview.ts";
import { nodeInfoOf } from "../../../../../../src/scheduler/node-info.ts";
import {
  aHolder,
  aVolume,
  down,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aMounter,
  aMove,
  aTaskOf,
  aVolumeNamed,
  homeOn,
  pending,
  usedBy,
} from "./mounting-services.ts";

const db = aMounter("db", ["log:/log", "data"]);
const recorded = (data: VolumeInput, log: VolumeInput = { home: null }) => ({
  volume: [aVolumeNamed("log", { ...usedBy("db"), ...log }), aVolume({ ...usedBy("db"), ...data })],
});
const pinned = (nodeId: string) => having({ tasks: [{ pin: { nodeId } }], unplaced: [] });

table(
  "the task of a dry run",
  (given: State) => {
    const tx = stateWithData({ service: [db], ...recorded({}), ...given });
    return pinForPreview(
      tx,
      [aTaskOf(db, pending)],
      [...tx.all("node")].map((node) => nodeInfoOf(node, [])),
      0,
    );
  },
  {
    "goes to its volume": [{}, pinned("node1")],
    "goes to the target of a move": [recorded({ transfer: aMove }), pinned("node2")],
    "goes to a home that is just arriving": [
      {
        ...recorded({ home: { ...homeOn(1), isNew: true } }),
        node: [aHolder(1, [{ state: "COPY_ASIDE" }])],
      },
      pinned("node1"),
    ],
    "gets the lowest id of equal nodes without data": [
      { ...recorded({ home: null }), node: [aHolder(2, []), aHolder(1, [])] },
      pinned("node1"),
    ],
    "is free while its volumes have no records": [
      { volume: [] },
      having({ tasks: [{ pin: undefined }], unplaced: [] }),
    ],
    "waits for a home that is down": [
      { node: [aHolder(1, [{}], down)] },
      having({ tasks: [], unplaced: [{ explanation: /host1, which is down/ }] }),
    ],
  },
);

table(
  "the notes of a dry run",
  (given: State) => previewNotes(stateWithData({ service: [db], ...given }), db),
  {
    "are sorted by volume": [
      recorded({}, { home: homeOn(1, "") }),
      ["volume data stays on node host1", "volume log would be created on node host1"],
    ],
    "tell of a move": [
      recorded({ transfer: aMove }),
      ["volume data would move from node host1 to node host2", "volume log has no data yet"],
    ],
    "name a removed target by its id": [
      { ...recorded({ transfer: aMove }), node: [aHolder(1)] },
      having([/is moving to node node2/, /log/]),
    ],
  },
);
