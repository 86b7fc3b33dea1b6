import { policyLabel } from "../../../../../../src/api/syntax/volume-labels.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { placementGroupOf } from "../../../../../../src/platform/storage/manager/volumes/placement-group.ts";
import {
  moveBlocker,
  mustMove,
  planMove,
} from "../../../../../../src/platform/storage/manager/volumes/plan-move.ts";
import { requestMove } from "../../../../../../src/platform/storage/manager/volumes/requests.ts";
import { startTransfer } from "../../../../../../src/platform/storage/manager/volumes/start-transfer.ts";
import { aHolder, aHost, aVolume, type State } from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import {
  aHostWithPath,
  aMounter,
  aMove,
  aTaskOf,
  aVolumeNamed,
  homeOn,
  leaderContext,
  ofShop,
  pending,
  stopped,
  usedBy,
} from "./mounting-services.ts";
import {
  db,
  dbOn,
  nodeIn,
  ofData,
  onDrained,
  orphaned,
  running,
  type Situation,
  visited,
  visiting,
  withLog,
} from "./used-volumes.ts";

const bound = aMounter("db", ["data", "/srv:/srv"], { service: { isReleased: true } });
const pathOn = (n: number, ...tasks: TaskInput[]): State => ({
  ...running(bound, ...tasks),
  node: [1, 2].map((at) => aHostWithPath(at, at === n ? {} : { kind: "PATH_MISSING" })),
});
const away = { home: homeOn(2, "log") };

table(
  "a volume must move",
  ofData((tx, data) => mustMove(tx, placementGroupOf(tx, data))),
  {
    "not without a reason": [[{}], false],
    "not without users, even in a drain": [[usedBy(), onDrained], false],
    "not for a former user": [[{ users: [{ service: "db" }] }, onDrained], false],
    "not for a service that has dropped the mount": [
      [{}, { ...onDrained, service: [aMounter("db", ["log"])] }],
      false,
    ],
    "while an old task of that service runs": [
      [{}, { ...onDrained, service: [aMounter("db", [])], task: [aTaskOf(db)] }],
      true,
    ],
    "if a constraint excludes its node": [[{}, dbOn(2)], true],
    "also for its first user": [[{ users: [{ service: "db", isCurrent: true }] }, dbOn(2)], true],
    "if its task has another volume elsewhere": [[{}, withLog(away)], true],
    "not if that has no home": [[{}, withLog({ home: null })], false],
    "if its service is a guest elsewhere": [visiting(away), true],
    "not if it is a guest on the same node": [visiting(), false],
    "not for the constraint of a guest": [visited({}, { on: 2 }), false],
    "if its task waits for a path on another node": [[{}, pathOn(2, pending)], true],
    "not while the task runs without that path": [[{}, pathOn(2, {})], false],
    "not for a task that has stopped waiting": [
      [{}, pathOn(2, { ...pending, desiredState: "SHUTDOWN" })],
      false,
    ],
    "not if the path is on its node": [[{}, pathOn(1, pending)], false],
    "not while nodes look for the path": [
      [
        {},
        {
          ...running(bound, pending),
          node: [1, 2].map((n) => aHostWithPath(n, { path: "/other" })),
        },
      ],
      false,
    ],
  },
);

const { nowMs } = leaderContext;
const goesTo = (toNodeId: string) => having({ volumes: [{ transfer: { toNodeId } }] });
const waits = (obstacle: string | RegExp, wakeAtMs = nowMs + 5_000) =>
  having({ volumes: [{ transfer: null, obstacle }], wakeAtMs });
const three = { node: [...onDrained.node, aHolder(3, [])] };
const logOn = (n: number, sizeBytes = 0) => aHolder(n, [{ id: "log", name: "log", sizeBytes }]);

table(
  "the plan for a group of volumes",
  ofData((tx, data) => planMove(tx, placementGroupOf(tx, data), leaderContext)),
  {
    "follows the volume of another stack": [visiting(away), goesTo("node2")],
    "waits while that is moving": [
      visiting({ ...away, transfer: { ...aMove, toNodeId: "node3" } }),
      waits(""),
    ],
    "lets that leave a drained node first": [visiting({}, onDrained), waits("")],
    "names it if it cannot leave": [
      visiting({ obstacle: "no room" }, onDrained),
      waits(/also mounts volume log of another stack, which is on node host1$/),
    ],
    "leaves an absent owner's volume where it is": [
      orphaned({}, { on: 2 }),
      waits(/belongs to stack shop/),
    ],
    "moves that in a drain": [orphaned({}, {}, onDrained), goesTo("node2")],
    "then respects the guest's constraint": [orphaned({}, { on: 3 }, three), goesTo("node3")],
    "tries another node after a failure": [
      [{ failure: { count: 1, toNodeId: "node2", at: { seconds: 1 } } }, three],
      goesTo("node3"),
    ],
    "waits after the failure of any member": [
      [{}, withLog({ failure: { count: 1, at: toTimestamp(nowMs) } }, onDrained)],
      having({ volumes: [{ transfer: null }, { transfer: null }] }),
    ],
    "brings the smaller volume to the larger": [
      [{}, withLog(away, { node: [aHolder(1), logOn(2, 2 ** 30)] })],
      having({ volumes: [{ transfer: { toNodeId: "node2" } }, { transfer: null }] }),
    ],
    "does not wait for moves from other nodes": [
      [
        {},
        {
          ...onDrained,
          volume: ["a", "b", "c"].map((id) =>
            aVolumeNamed(id, { home: homeOn(3), transfer: { ...aMove, id } }),
          ),
        },
      ],
      goesTo("node2"),
    ],
    "respects a new user that may run at the home": [
      [
        { users: [...usedBy("db").users, { service: "web", isCurrent: true }] },
        { ...onDrained, service: [db, aMounter("web", ["data"], { on: 1 })] },
      ],
      waits(/service web cannot run on node host2/),
    ],
    "ignores a user that is giving the volume up": [
      [
        usedBy("db", "web"),
        {
          ...onDrained,
          service: [db, aMounter("web", [], { on: 1 })],
          task: [aTaskOf(aMounter("web"))],
        },
      ],
      goesTo("node2"),
    ],
  },
);

const staying = { labels: { [policyLabel]: "stay" } };
const single = aMounter("db", ["data"], {
  spec: { replicated: { replicas: 2 }, task: { resources: { reservations: { nanoCpus: 1e9 } } } },
});
const oneCpu = (second: TaskInput): Situation => [
  {},
  {
    ...running(single, {}, { slot: 2, ...second }),
    node: [aHolder(1), aHost(2, { resources: { nanoCpus: 1e9 }, volumes: { freeBytes: 2 ** 30 } })],
  },
];

table(
  "what is in the way of a requested move",
  ofData((tx, data) => moveBlocker(tx, placementGroupOf(tx, data), nodeIn(tx, 2), true)),
  {
    "the constraint of its user": [[{}, dbOn(1)], /service db cannot run on node host2/],
    "not the constraint of a guest": [orphaned({}, { on: 1 }), ""],
    "not the other volumes of a guest": [visiting({}, {}, { labels: ofShop }), ""],
    "not a global guest": [orphaned({}, { spec: { global: {} } }), ""],
    "not another task that is stopping": [
      [{}, { task: [aTaskOf(aMounter("web"), { desiredState: "SHUTDOWN" })] }],
      "",
    ],
    "a second volume that must stay": [
      [{}, withLog(staying)],
      /volume log has the label skep.volume=stay/,
    ],
    "a source without an address": [
      [
        {},
        {
          node: [
            aHost(1, { volumes: { copies: [{ id: "copy1", name: "data" }] } }),
            aHolder(2, []),
          ],
        },
      ],
      /host1 cannot send volumes/,
    ],
    "a namesake on the target": [
      [{}, { volume: [aVolume({ id: "data@web", home: homeOn(2) })] }],
      /has volume data@web/,
    ],
    "not a namesake elsewhere": [
      [{}, { volume: [aVolume({ id: "data@web", home: homeOn(3) })] }],
      "",
    ],
    "not a device with another name": [
      [{}, { node: [aHolder(1), aHolder(2, [{ name: "nfs", state: "COPY_EXTERNAL" }])] }],
      "",
    ],
    "replicas that do not fit together": [oneCpu({}), /service db cannot run/],
    "not a replica that has no node now": [oneCpu(pending), ""],
    "not a replica that has stopped": [oneCpu(stopped), ""],
  },
);

const without = { node: [aHolder(1), aHost(2, { volumes: { missingPrograms: ["restic"] } })] };
const replacing = (kind: "TRANSFER_RESTORE" | "TRANSFER_EMPTY") =>
  ofData((tx, data) => startTransfer(tx, data.id, { kind, node: nodeIn(tx, 2) }, leaderContext));

table("a restore on node2", replacing("TRANSFER_RESTORE"), {
  "needs restic": [[{}, without], refused(/host2 has no restic/)],
  "must suit the user": [[{}, dbOn(1)], refused(/service db cannot run/)],
  "need not if the volume is there": [[away, dbOn(1)], accepted],
  "need not suit a guest": [orphaned({}, { on: 1 }), accepted],
  "needs the user's host paths": [[{}, pathOn(1)], refused(/is only on .*host1/)],
  "waits for another transfer": [[{ transfer: aMove }], refused(/on its way to node host2/)],
});

table("an empty copy on node2", replacing("TRANSFER_EMPTY"), {
  "needs no restic": [[{}, without], accepted],
  "needs a node that reports volumes": [
    [{}, { node: [aHolder(1), aHost(2)] }],
    refused(/has not reported its volumes/),
  ],
});

table(
  "a request to move one of two volumes",
  ofData((tx, data) => requestMove(tx, data.id, nodeIn(tx, 2), leaderContext).volumeIds),
  {
    "takes both": [
      [{}, withLog()],
      ["data", "log"],
    ],
    "leaves out one that is there": [[{}, withLog(away)], ["data"]],
    "takes both of an absent owner": [
      visiting(usedBy("blog_db"), {}, { labels: ofShop }),
      ["data", "log"],
    ],
    "leaves the guest's own to follow": [
      visiting({ ...usedBy("blog_db"), labels: {} }, {}, { labels: ofShop }),
      ["data"],
    ],
    "does nothing if both are there, despite a constraint": [
      [
        { home: homeOn(2) },
        withLog(away, { service: [aMounter("db", ["data", "log:/log"], { on: 1 })] }),
      ],
      [],
    ],
    "cancels no automatic move": [
      [{ ...away, transfer: { ...aMove, toNodeId: "node1" } }, withLog(away)],
      refused(/on its way/),
    ],
  },
);
