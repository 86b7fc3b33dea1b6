import { policyLabel } from "../../../../../../src/api/syntax/volume-labels.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { NodeAvailability } from "../../../../../../src/gen/skep/NodeAvailability.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { backupBlocker } from "../../../../../../src/platform/backups/manager/backup-blocker.ts";
import { sourceBlocker } from "../../../../../../src/platform/storage/manager/volumes/blockers.ts";
import { listVolumes } from "../../../../../../src/platform/storage/manager/volumes/list-volumes.ts";
import {
  requestMove,
  requestUse,
} from "../../../../../../src/platform/storage/manager/volumes/requests.ts";
import { volumesAffectedBy } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import { nodeRefusal } from "../../../../../../src/scheduler/reservations/node-refusal.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import type { StoreView } from "../../../../../../src/store/store-view.ts";
import { aCluster, aService, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aHost,
  aTaskSpecMounting,
  aVolume,
  down,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, refused, table } from "../../../../../support/tables.ts";

const context = { nowMs: 0, newId: () => "new" };
const second = (view: StoreView) => must(view.get("node", "node2"), "the node");
const dataIn = (view: StoreView) => must(view.get("volume", "data"), "the volume");
const changed = (given: VolumeInput) => ({ volume: [aVolume(given)] });
const move = { id: "t", kind: "TRANSFER_MOVE", toNodeId: "node2", isRequested: true } as const;
const spec = aTaskSpecMounting("data");

table(
  "what keeps a volume from a move and from a backup",
  (given: State) => {
    const view = stateWithData(given);
    return [sourceBlocker(view, dataIn(view)), backupBlocker(view, dataIn(view))];
  },
  {
    nothing: [{}, ["", undefined]],
    "no data": [
      { ...changed({ home: null }), node: [] },
      having([/no data yet/, { isTransient: true }]),
    ],
    "an open choice": [
      { ...changed({ home: null }), node: [aHolder(1), aHolder(2)] },
      having([/no data yet/, { reason: /choose its valid copy/ }]),
    ],
    "an unreported copy": [
      changed({ home: { nodeId: "node2" } }),
      having([/no data yet/, { reason: /no data yet/ }]),
    ],
    "a node that is down": [
      { node: [aHolder(1, [{}], down)] },
      having([/down/, { reason: /is down/ }]),
    ],
    "a lost copy": [
      { node: [aHolder(1, [])] },
      having([/skep volume/, { reason: /no longer on/ }]),
    ],
    "an unfinished adoption": [
      { node: [aHolder(1, [{ unfinishedAdoption: "shop" }])] },
      having([/adopt/, { reason: /adopt/ }]),
    ],
    "its arrival": [
      {
        ...changed({ home: { ...aVolume().home, isNew: true } }),
        node: [aHolder(1, [{ state: "COPY_INCOMING" }])],
      },
      having([/just arriving/, { reason: /just changing/ }]),
    ],
    "not the first pass of a move": [changed({ transfer: move }), ["", undefined]],
    "a restore": [
      changed({ transfer: { kind: "TRANSFER_RESTORE" } }),
      having(["", { reason: /just changing/ }]),
    ],
    "a task that would not follow": [
      { task: [aTask({ spec })] },
      having([/service web, which would not follow/, undefined]),
    ],
    "a one-off task": [
      { task: [aTask({ serviceId: "", spec: { ...spec, oneOff: {} } })] },
      having([/skep service run web/, undefined]),
    ],
  },
);

const target = (node: Node) => ({ node: [aHolder(1), node] });
const started = { transferId: "new", volumeIds: ["data"] };
const nothing = { transferId: "", volumeIds: [] };

table(
  "a request to move a volume to node2",
  (given: State) => {
    const tx = stateWithData(given);
    return requestMove(tx, "data", second(tx), context);
  },
  {
    "starts a transfer": [{}, started],
    "joins the same move": [
      { volume: [aVolume({ transfer: move }), aVolume({ id: "x", name: "x" })] },
      { ...started, transferId: "t" },
    ],
    "does not join a restore": [
      changed({ transfer: { ...move, kind: "TRANSFER_RESTORE" } }),
      refused(/volume data/),
    ],
    "does not join a move elsewhere": [
      changed({ transfer: { ...move, toNodeId: "node3" } }),
      refused(/volume data/),
    ],
    "cancels a move away from there": [
      changed({ home: { nodeId: "node2" }, transfer: { ...move, toNodeId: "node1" } }),
      nothing,
    ],
    "does nothing if it is there": [changed({ home: { nodeId: "node2" } }), nothing],
    "takes the only active copy without a record": [
      { volume: [], ...target(aHolder(2, [{ state: "COPY_ASIDE" }])) },
      started,
    ],
    "does not choose between two": [
      { volume: [], ...target(aHolder(2)) },
      refused(/has copies on host1, host2/),
    ],
    "does not trust what a removed home has left": [
      changed({ home: null, hadHome: true }),
      refused(/choose the valid one/),
    ],
    "needs data": [{ ...changed({ home: null }), node: [aHolder(2, [])] }, refused(/no data yet/)],
    "needs a target that reports volumes": [
      target(aHost(2)),
      refused(/has not reported its volumes/),
    ],
    "does not hide a device": [
      target(aHolder(2, [{ state: "COPY_EXTERNAL" }])),
      refused(/device or plugin/),
    ],
    "does not replace a container's volume": [
      target(aHolder(2, [{ containers: ["c"] }])),
      refused(/used by container c/),
    ],
    "does not meet a namesake": [
      { volume: [aVolume(), aVolume({ id: "data@x", home: null, transfer: move })] },
      refused(/with the same name/),
    ],
    "counts the space of other moves": [
      {
        node: [aHolder(1, [{}, { id: "x", name: "x", sizeBytes: 2 ** 30 }]), aHolder(2, [])],
        volume: [aVolume(), aVolume({ id: "x", name: "x", transfer: move })],
      },
      refused(/free, but needs/),
    ],
  },
);

table(
  "a node takes no users of a volume",
  (availability: NodeAvailability) =>
    nodeRefusal(stateWith(), [], aHolder(2, [], { spec: { availability } })),
  {
    "if it is drained": ["DRAIN", "node host2 is drained"],
    "if it is paused": ["PAUSE", "node host2 is paused"],
  },
);

table(
  "a request to use a copy on node2",
  ({ copy = "", empty = false, ...given }: State & { copy?: string; empty?: boolean }) => {
    const tx = stateWithData(given);
    requestUse(tx, { ref: "data", copy, empty }, second(tx), context);
    return dataIn(tx).transfer;
  },
  {
    "takes the only one": [target(aHolder(2)), having({ kind: "TRANSFER_USE", copyId: "copy2" })],
    "takes the named one": [
      { ...target(aHolder(2, [{}, { id: "old", state: "COPY_ASIDE" }])), copy: "o" },
      having({ copyId: "old" }),
    ],
    "does nothing for the home": [
      { ...target(aHolder(2)), ...changed({ home: { nodeId: "node2", copyId: "copy2" } }) },
      null,
    ],
    "begins empty only if asked to": [{}, refused(/add --empty/)],
    "begins empty then": [{ empty: true }, having({ kind: "TRANSFER_EMPTY" })],
    "refuses both at once": [{ empty: true, copy: "c" }, refused(/either --copy or --empty/)],
  },
);

const only = (copy: VolumeCopyInput, node: NodeInput = {}) => ({
  volume: [],
  node: [aHolder(1, [copy], node)],
});
const deleted = changed({ home: null, discardedCopyIds: ["copy1"] });

table("the list of volumes", (given: State) => listVolumes(stateWithData(given)), {
  "has a node's own": [
    only({ sizeBytes: 5, containers: ["c"] }),
    having([{ state: "ready", policy: "local", sizeBytes: 5, users: ["c"], otherCopies: [] }]),
  ],
  "has a cache": [only({ labels: { [policyLabel]: "cache" } }), having([{ policy: "cache" }])],
  "has an old copy as lost": [
    only({ state: "COPY_ASIDE", sizeBytes: 5, containers: ["c"] }),
    having([
      { state: "lost", sizeBytes: 0, users: [], otherCopies: [{ isAside: true, expiresAt: null }] },
    ]),
  ],
  "has one on a node that is down": [only({}, down), having([{ state: "unreachable" }])],
  "has an unfinished one": [
    only({ unfinishedAdoption: "shop" }),
    having([{ state: "unfinished" }]),
  ],
  "lacks an incoming copy": [only({ state: "COPY_INCOMING" }), []],
  "lacks one that is being deleted": [deleted, []],
  "has that while its node is down": [{ ...only({}, down), ...deleted }, having([{ id: "data" }])],
  "takes the active copy for a new home": [
    {
      ...changed({ home: { nodeId: "node2" } }),
      node: [aHolder(1), aHolder(2, [{ id: "a", state: "COPY_ASIDE" }, { sizeBytes: 5 }])],
    },
    having([{ sizeBytes: 5 }]),
  ],
  "says which replaced copy expires": [
    {
      ...changed({ replaced: [{ copyId: "copy2", expires: true, at: { seconds: 1 } }] }),
      node: [1, 2, 3].map((n) => aHolder(n)),
    },
    having([
      {
        otherCopies: [
          { isAside: true, expiresAt: { nanos: 0 } },
          { isAside: false, expiresAt: null },
        ],
      },
    ]),
  ],
});

const three = {
  volume: [
    aVolume(),
    aVolume({ id: "moving", transfer: move }),
    aVolume({ id: "saving", backups: { run: {} } }),
  ],
};

table(
  "the orders for volumes are renewed",
  (event: StoreEvent) => volumesAffectedBy(event, stateWith(three)),
  {
    "for a changed volume": [{ kind: "update", table: "volume", object: aVolume() }, ["data"]],
    "for busy ones when the cluster changes": [
      { kind: "update", table: "cluster", object: aCluster() },
      ["moving", "saving"],
    ],
    "for moving ones when a service changes": [
      { kind: "update", table: "service", object: aService() },
      ["moving"],
    ],
    "for all when a node has other copies": [
      { kind: "update", table: "node", object: aHolder(1), previous: aHolder(1, []) },
      ["data", "moving", "saving"],
    ],
    "for none when it has the same": [
      { kind: "update", table: "node", object: aHolder(1), previous: aHolder(1) },
      [],
    ],
  },
);
