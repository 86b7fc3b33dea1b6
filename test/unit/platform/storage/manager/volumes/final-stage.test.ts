import { must } from "../../../../../../src/base/assert.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { TransferReportInput } from "../../../../../../src/gen/skep/TransferReport.ts";
import { advanceTransfer } from "../../../../../../src/platform/storage/manager/volumes/advance-transfer.ts";
import { conditionOf } from "../../../../../../src/platform/storage/manager/volumes/describe-volume.ts";
import { volumeCommandFor } from "../../../../../../src/platform/wiring/manager/volume-commands.ts";
import { aHolder, aHost, down } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  aMove,
  aTaskOf,
  drained,
  homeOn,
  leaderContext,
  volumeIn,
} from "./mounting-services.ts";
import {
  db,
  dbOn,
  ofData,
  onDrained,
  orphaned,
  running,
  type Situation,
  stateOf,
  visited,
} from "./used-volumes.ts";

const last = { ...aMove, stage: "STAGE_FINAL", isRequested: true } as const;
const restore = { ...last, kind: "TRANSFER_RESTORE" } as const;
const automatic = { ...last, isRequested: false };
const reporting = (report: TransferReportInput = {}, source: NodeInput = {}) => ({
  node: [
    aHolderOf(["log"], source),
    aHost(2, {
      volumes: {
        transfers: [
          { transferId: "t", copyId: "copy2", stage: "STAGE_FINAL", isDone: true, ...report },
        ],
      },
    }),
  ],
});
const becomes = (volume: object) => having({ volumes: [volume] });
const waits = becomes({ home: homeOn(1), transfer: { id: "t" } });
const switches = becomes({ home: homeOn(2), transfer: null });
const fails = (reason: RegExp) => becomes({ home: homeOn(1), failure: { reason } });

table(
  "a transfer in its final stage",
  ([volume, given]: Situation) => {
    const view = stateOf([
      { transfer: last, ...volume },
      { ...reporting(), ...given },
    ]);
    const data = volumeIn(view);
    return advanceTransfer(view, [data], must(data.transfer, "the transfer"), leaderContext.nowMs);
  },
  {
    "moves the same data, and lets the old copy expire": [
      [{}],
      becomes({
        home: { ...homeOn(2), dataId: "copy1" },
        replaced: [{ copyId: "copy1", expires: true }],
      }),
    ],
    "restores other data, and keeps the old copy": [
      [{ transfer: restore }],
      becomes({
        home: { dataId: "t" },
        replaced: [{ copyId: "copy1", expires: false, replacedBy: "TRANSFER_RESTORE" }],
      }),
    ],
    "replaces nothing without a home": [
      [{ transfer: restore, home: null }],
      becomes({ home: homeOn(2), replaced: [] }),
    ],
    "no longer counts the new home as replaced": [
      [{ replaced: [{ copyId: "copy2" }] }],
      becomes({ replaced: [{ copyId: "copy1" }] }),
    ],
    "stops the remaining tasks": [[{}, running(db, {})], having({ stopTaskIds: ["t0"] })],
    "waits until they have ended": [[{}, running(db, { desiredState: "SHUTDOWN" })], waits],
    "waits for the last pass": [[{}, reporting({ isDone: false })], waits],
    "does not take the first pass for it": [[{}, reporting({ stage: "STAGE_COPYING" })], waits],
    "needs only one pass for a restore": [
      [{ transfer: restore }, reporting({ stage: "STAGE_COPYING" })],
      switches,
    ],
    "restores whatever the constraints have become": [[{ transfer: restore }, dbOn(1)], switches],
    "fails with the target's reason": [
      [{}, reporting({ failure: "full" })],
      fails(/^node host2: full$/),
    ],
    "fails if the target is down": [
      [{}, { node: [aHolder(1), aHolder(2, [], down)] }],
      fails(/host2 went down/),
    ],
    "fails if the user may not run there": [[{}, dbOn(1)], fails(/db cannot run/)],
    "ignores a guest's constraint on request": [orphaned({}, { on: 1 }, { task: [] }), switches],
    "respects it in a drain": [
      orphaned({ transfer: automatic }, { on: 1 }, reporting({}, drained)),
      fails(/blog_db cannot run/),
    ],
    "ends without a failure when the drain does": [
      [{ transfer: automatic }],
      becomes({ home: homeOn(1), transfer: null, failure: null }),
    ],
  },
);

const evicts = having({ eviction: { taskIds: ["t0"] } });
const spares = having({ eviction: undefined });
const orderOf = (nodeId: string) => ofData((tx, { id }) => volumeCommandFor(tx, id, nodeId));

table("the order for the source of a transfer", orderOf("node1"), {
  "is to send": [
    [{ transfer: aMove }],
    having({ receive: null, send: { copyId: "copy1", toNodeId: "node2" } }),
  ],
  "evicts guests in the final stage": [visited({ transfer: automatic }), evicts],
  "spares them before it": [visited({ transfer: aMove }), spares],
  "spares them in a drain if only they use the volume": [orphaned({ transfer: automatic }), spares],
  "evicts those on request": [orphaned({ transfer: last }), evicts],
  "evicts the guests of a service without a stack": [
    [{ transfer: last }, { task: [aTaskOf(aMounter("blog_db"), { id: "t0" })] }],
    evicts,
  ],
  "knows no guests of a volume that is nobody's": [
    orphaned({ transfer: last, labels: {}, users: [] }),
    spares,
  ],
});

table("the order for another node", orderOf("node2"), {
  "is absent without a transfer": [[{}], undefined],
  "names the source and the images of a move": [
    [{ transfer: aMove }],
    having({ send: null, receive: { fromNodeId: "node1", images: [{ reference: "db:1" }] } }),
  ],
  "names neither for a restore": [
    [{ transfer: restore }],
    having({ receive: { fromNodeId: "", images: [] } }),
  ],
  "is absent if it has the chosen copy": [
    [{ transfer: { ...last, kind: "TRANSFER_USE" } }],
    undefined,
  ],
  "evicts no guest outside the transfer": [
    visited(
      { transfer: { ...last, toNodeId: "node3" } },
      {},
      { task: [aTaskOf(aMounter("blog_db"), { nodeId: "node2" })] },
    ),
    undefined,
  ],
});

const progress = (report: TransferReportInput): Situation => [
  { transfer: aMove },
  reporting({ copiedBytes: 100, totalBytes: 400, ...report }),
];
const failure = { reason: "full" };

table(
  "the note of a volume",
  ofData((tx, data) => conditionOf(tx, data).note),
  {
    "has no amount before one is known": [[{ transfer: aMove }], /is moving to node host2$/],
    "has the reported progress": [progress({ isDone: false }), /: 100 ?B of 400 ?B$/],
    "counts all of a finished pass": [progress({}), /: 400 ?B of 400 ?B$/],
    "tells of the last pass": [[{ transfer: last }], /the rest is copied$/],
    "tells of no wait for a job in a restore": [
      [
        { transfer: { ...aMove, kind: "TRANSFER_RESTORE" } },
        running(db, { jobIteration: { index: 1 } }),
      ],
      /restored on node host2$/,
    ],
    "tells of a retry": [[{ failure }, onDrained], /tried again after: full$/],
    "is empty before the first try": [[{}, onDrained], ""],
    "is empty once it need not move": [[{ failure }], ""],
    "tells of a pending removal": [
      [{ home: null, users: [], discardedCopyIds: ["copy1"] }],
      /is removed as soon as/,
    ],
    "tells of old copies after a removal": [
      [{ home: null, users: [] }, { node: [] }],
      /only old copies are left/,
    ],
  },
);
