import { must } from "../../../../../../src/base/assert.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import type { VolumeTransferInput } from "../../../../../../src/gen/skep/VolumeTransfer.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import {
  advanceTransfer,
  withTransferCancelled,
} from "../../../../../../src/platform/storage/manager/volumes/advance-transfer.ts";
import {
  drainBlocker,
  planMove,
} from "../../../../../../src/platform/storage/manager/volumes/plan-move.ts";
import { requestUse } from "../../../../../../src/platform/storage/manager/volumes/requests.ts";
import {
  aHolder,
  aHost,
  aVolume,
  type State,
  stateWith,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  aMove,
  aTaskOf,
  aVolumeNamed,
  drained,
  homeOn,
  leaderContext,
  ofShop,
  reconnecting,
  usedBy,
  volumeIn,
} from "./mounting-services.ts";

const { nowMs } = leaderContext;
const db = aMounter("db");
const report = { transferId: "t", copyId: "copy2", isDone: true };
const target = (given: NodeInput = {}, copies: VolumeCopyInput[] = []) =>
  aHost(2, { volumes: { transfers: [report], copies } }, given);
const to = (node: Node) => ({ node: [aHolder(1), node] });
const fails = (reason: RegExp, discardedCopyIds = ["copy2"]) =>
  having({
    volumes: [{ transfer: null, failure: { reason }, discardedCopyIds }],
    stopTaskIds: undefined,
  });
const waits = having({
  volumes: [{ transfer: { stage: "STAGE_COPYING" } }],
  stopTaskIds: undefined,
});
const stops = (...stopTaskIds: string[]) =>
  having({ volumes: [{ transfer: { stage: "STAGE_FINAL" } }], stopTaskIds });
const [job, use] = [{ jobIteration: { index: 1 } }, { kind: "TRANSFER_USE" } as const];

table(
  "a transfer whose first stage is done",
  ([given, transfer]: [State, VolumeTransferInput?]) => {
    const volume = aVolume({
      ...usedBy("db"),
      transfer: { ...aMove, isRequested: true, ...transfer },
    });
    const view = stateWith({
      ...to(target()),
      service: [db],
      task: [aTaskOf(db)],
      volume: [volume],
      ...given,
    });
    return advanceTransfer(view, [volume], must(volume.transfer, "the transfer"), nowMs);
  },
  {
    "stops the tasks": [[{}], stops("task1")],
    "waits for a job": [[{ task: [aTaskOf(db, job)] }], waits],
    "waits for no job that is stopping": [
      [{ task: [aTaskOf(db, { ...job, desiredState: "SHUTDOWN" })] }],
      stops(),
    ],
    "waits for its target to reconnect": [[to(target(reconnecting))], waits],
    "fails if that reports no volumes": [
      [to(aHost(2, {}, reconnecting))],
      fails(/host2 has not reported its volumes/),
    ],
    "fails if that was removed": [[{ node: [aHolder(1)] }], fails(/target was removed/)],
    "fails if that shuts down": [[to(aHost(2, { shuttingDown: true }))], fails(/host2 went down/)],
    "fails if that is drained": [[to(target(drained))], fails(/host2 is drained/)],
    "fails for a container on the target": [
      [to(target({}, [{ name: "data", containers: ["c"] }]))],
      fails(/host2 is used by container c/),
    ],
    "fails for a container on the source": [
      [{ node: [aHolder(1, [{ containers: ["c"] }]), target()] }],
      fails(/host1 is used by container c/),
    ],
    "goes on to a chosen copy": [[to(aHolder(2)), use], stops("task1")],
    "deletes nothing if that copy is gone": [
      [to(aHolder(2, [{ id: "other" }])), use],
      fails(/no longer has that copy/, []),
    ],
  },
);

table(
  "the count of failed transfers",
  ([minutes, transfer]: [number, VolumeTransferInput | null]) =>
    withTransferCancelled(
      aVolume({ transfer, failure: { count: 2, at: toTimestamp(nowMs - minutes * 60_000) } }),
      "full",
      nowMs,
    ).failure?.count,
  {
    "rises within an hour": [[59, aMove], 3],
    "begins anew after that": [[60, aMove], 1],
    "begins anew with a request": [[1, { ...aMove, isRequested: true }], 1],
    "stays without a transfer": [[1, null], 2],
  },
);

const [source, free] = [aHolder(1, [{}], drained), [aHolder(2, []), aHolder(3, [])]];
const draining = ([own, given]: [VolumeInput, State?]) =>
  stateWith({
    service: [db],
    node: [source, ...free],
    ...given,
    volume: [aVolume({ ...usedBy("db"), ...own }), ...(given?.volume ?? [])],
  });
const leaving = (...ids: string[]) => ({
  volume: ids.map((id) => aVolumeNamed(id, { transfer: { ...aMove, id } })),
});
const goesTo = (toNodeId: string) => having({ transfer: { toNodeId } });
const stays = (obstacle: string | RegExp) => having({ transfer: null, obstacle });
const failedNow = (count: number) => ({
  failure: { count, reason: "full", at: toTimestamp(nowMs) },
});

table(
  "a volume on a drained node",
  (given: [VolumeInput, State?]) => {
    const view = draining(given);
    return planMove(view, [volumeIn(view)], leaderContext).volumes[0];
  },
  {
    "goes to the lowest id of equal nodes": [
      [{}, { node: [source, ...free.toReversed()] }],
      goesTo("node2"),
    ],
    "avoids the target of other moves": [[{}, leaving("a", "b")], goesTo("node3")],
    "waits while three others leave": [[{}, leaving("a", "b", "c")], stays("")],
    "waits for its node to reconnect": [
      [{}, { node: [aHolder(1, [{}], { ...drained, ...reconnecting }), ...free] }],
      stays(""),
    ],
    "waits for its copy to be reported": [[{ home: homeOn(1, "") }], stays("")],
    "says nothing of a first failure": [[failedNow(1)], stays("")],
    "tells of a second one": [[failedNow(2)], stays(/failed 2 times .*: full$/)],
    "waits an hour after its copy has differed": [
      [{ failure: { count: 1, isDataLoss: true, at: toTimestamp(nowMs - 59 * 60_000) } }],
      stays(/tried again after an hour/),
    ],
    "is tried again after that hour": [
      [{ failure: { count: 1, isDataLoss: true, at: toTimestamp(nowMs - 60 * 60_000) } }],
      goesTo("node2"),
    ],
    "needs rsync on the target": [
      [{}, { node: [source, aHost(2, { volumes: { missingPrograms: ["rsync"] } })] }],
      stays(/host2 has no rsync/),
    ],
    "names the reasons of three nodes": [
      [{}, { node: [source, ...[2, 3, 4, 5].map((n) => aHolder(n, [], drained))] }],
      stays(/host4 is drained; and 1 more$/),
    ],
    "is not held by a service that has never had it": [
      [
        { users: [...usedBy("db").users, { service: "web", isCurrent: true }] },
        { service: [db, aMounter("web", ["data"], { on: 9 })] },
      ],
      goesTo("node2"),
    ],
  },
);

table(
  "the forecast of draining the only node",
  ([own, given]: [VolumeInput, State?]) => {
    const view = draining([own, { node: [aHolder(1)], ...given }]);
    return drainBlocker(view, volumeIn(view));
  },
  {
    "says that there is no other": [[{}], /the swarm has no other node$/],
    "is open during a transfer": [[{ transfer: aMove }], ""],
    "is open without a home": [[{ home: null }], ""],
    "is open for a guest of another volume": [
      [
        usedBy("blog_db"),
        {
          service: [aMounter("blog_db", ["data", "log:/log"]), aMounter("shop_db", ["log"])],
          volume: [aVolumeNamed("log", { labels: ofShop, ...usedBy("shop_db", "blog_db") })],
        },
      ],
      "",
    ],
  },
);

const old = (copyId: string, seconds: number, nodeId = "node2") => ({
  copyId,
  nodeId,
  at: { seconds },
});

table(
  "the return of an unused volume to a replaced copy",
  (log: VolumeInput) => {
    const node = aHolder(2, [
      { state: "COPY_ASIDE" },
      { id: "log2", name: "log", state: "COPY_ASIDE" },
    ]);
    const volume = [
      aVolume({ replaced: [old("copy0", 1), old("copy2", 2)] }),
      aVolumeNamed("log", { replaced: [old("log2", 2)], ...log }),
    ];
    return requestUse(
      stateWith({ node: [aHolderOf(["log"]), node], volume }),
      { ref: "data", copy: "copy2", empty: false, alone: false },
      node,
      leaderContext,
    ).volumeIds;
  },
  {
    "includes a volume that was replaced with it": [{}, ["data", "log"]],
    "spares one of another time": [{ replaced: [old("log2", 1)] }, ["data"]],
    "spares one of another node": [{ replaced: [old("log2", 2, "node3")] }, ["data"]],
    "spares one of another stack": [{ labels: ofShop }, ["data"]],
  },
);
