import type { Release } from "../../../../../../src/gen/skep/Release.ts";
import { previewService } from "../../../../../../src/platform/storage/manager/volumes/preview.ts";
import { volumeReconciler } from "../../../../../../src/platform/storage/manager/volumes/volume-reconciler.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import type { Transaction } from "../../../../../../src/store/store-view.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import {
  aHolder,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  aMove,
  anonymous,
  aTaskOf,
  aVolumeNamed,
  composed,
  homeOn,
  leaderContext,
  pending,
  stopped,
  usedBy,
  volumeIn,
} from "./mounting-services.ts";
import { db, dbOn, onDrained, running, type Situation, stateOf, withLog } from "./used-volumes.ts";

const stateful = (name: string) => aMounter(name, [""], composed);
const [shop, plain] = [stateful("shop_db"), aMounter("shop_web", [])];
const release = (state: "RELEASE_DEPLOYING" | "RELEASE_DEPLOYED") =>
  partOf<Release>({ stack: "shop", state });
const [kind, deployed] = ["update", release("RELEASE_DEPLOYED")] as const;

table(
  "the volume loop looks again",
  (event: StoreEvent) => {
    const view = stateOf([
      {},
      {
        service: [db, shop, plain, stateful("blog_db")],
        volume: [aVolumeNamed("log", { replaced: [{ copyId: "old" }] })],
      },
    ]);
    return [...volumeReconciler.keysOf(event, view)].flatMap((key) =>
      key.startsWith("prefix/")
        ? volumeReconciler.reconcile(view, key, { nowMs: 0, newId: () => "" }).alsoDecide
        : key,
    );
  },
  {
    "at volumes with old copies as time passes": [
      { kind, table: "cluster", object: aCluster() },
      ["volume/log"],
    ],
    "at a changed service and its volumes": [
      { kind, table: "service", object: db },
      ["service/db", "volume/data"],
    ],
    "at no service without volumes": [{ kind, table: "service", object: plain }, []],
    "at a stack's Compose services when its release ends": [
      { kind, table: "release", object: deployed, previous: release("RELEASE_DEPLOYING") },
      ["service/shop_db"],
    ],
    "at nothing while the release keeps its state": [
      { kind, table: "release", object: deployed, previous: deployed },
      [],
    ],
    "at the Compose service of a task": [
      { kind, table: "task", object: aTaskOf(shop) },
      ["service/shop_db"],
    ],
    "at nothing for a task without volumes": [{ kind, table: "task", object: aTaskOf(plain) }, []],
  },
);

table(
  "a full round of the volume loop",
  (given: State) => volumeReconciler.reconcile(stateWith(given), "all/", leaderContext).alsoDecide,
  {
    "has the services with volumes": [{ service: [db, plain] }, ["service/db"]],
    "has one whose previous spec had some": [
      running(aMounter("db", [], { service: { previousSpec: db.spec } })),
      ["service/db"],
    ],
    "has each volume and its current users": [
      { volume: [aVolume({ users: [...usedBy("db").users, { service: "old" }] })] },
      ["service/db", "volume/data"],
    ],
  },
);

function roundFor(key: string, tx: Transaction) {
  const decision = volumeReconciler.reconcile(tx, key, leaderContext);
  for (const change of decision.changes) change(tx);
  return {
    ...decision,
    data: tx.get("volume", "data"),
    log: tx.get("volume", "log"),
    tasks: [...tx.all("task")],
    services: [...tx.all("service")],
  };
}

const [idle, stops] = [
  having({ changes: [] }),
  having({ tasks: [{ desiredState: "SHUTDOWN", moving: true }] }),
];
const elsewhere = { nodeId: "node2" };

table(
  "a round for a volume",
  ([volume, given]: Situation) =>
    roundFor("volume/data", stateOf([{ owner: {}, ...volume }, given ?? {}])),
  {
    "writes nothing at rest": [[{}, running(db, {})], idle],
    "removes a record that nothing needs": [
      [{ home: null, users: [] }],
      having({ data: undefined }),
    ],
    "stores the home that it finds": [[{ home: null }], having({ data: { home: homeOn(1) } })],
    "clears the obstacle of one without a home": [
      [{ home: null, obstacle: "no room" }, { node: [] }],
      having({ data: { obstacle: "" } }),
    ],
    "begins a move in a drain": [
      [{}, onDrained],
      having({ data: { transfer: { toNodeId: "node2" } } }),
    ],
    "does not while its companion has a transfer": [
      [{}, withLog({ transfer: aMove }, onDrained)],
      idle,
    ],
    "returns to a move that cannot begin": [
      [{}, dbOn(9)],
      having({ wakeAtMs: leaderContext.nowMs + 5_000 }),
    ],
    "ends a needless move for all its volumes": [
      [{ transfer: aMove }, withLog({ transfer: aMove })],
      having({ data: { transfer: null }, log: { transfer: null } }),
    ],
    "leaves other transfers alone": [
      [{ transfer: aMove }, withLog({ transfer: { ...aMove, id: "other" } })],
      having({ data: { transfer: null }, log: { transfer: { id: "other" } } }),
    ],
    "stops a task away from the home": [[{}, running(db, elsewhere)], stops],
    "does not stop it twice": [[{}, running(db, { ...elsewhere, ...stopped })], idle],
    "spares an old task with another volume": [
      [{}, withLog({ home: null }, { task: [aTaskOf(aMounter("db", ["log"]), elsewhere)] })],
      idle,
    ],
    "stops a task whose copy has gone back in time": [
      [
        { home: { ...homeOn(1), generation: 5 } },
        { ...running(db, {}), node: [aHolder(1, [{ generation: 4 }])] },
      ],
      stops,
    ],
  },
);

const hostnames = [{ slot: "shop_db.1", hostname: "first" }];

table(
  "a round for a service",
  (given: State) => roundFor("service/shop_db", stateWithData(given)),
  {
    "writes nothing without data": [running(shop), idle],
    "writes nothing once it is gone": [{}, idle],
    "records an anonymous volume with data": [
      { service: [shop], node: [aHolderOf([anonymous])] },
      having({ services: [{ kept: { volumes: [{ name: anonymous }] } }] }),
    ],
    "gives its volume the hostnames": [
      running(aMounter("shop_db", ["data"], { ...composed, service: { kept: { hostnames } } })),
      having({ data: { kept: { hostnames } } }),
    ],
  },
);

table(
  "a dry run of a service that must run on node2",
  (given: State) => {
    const tx = stateWithData(given);
    const service = {
      ...(tx.get("service", "db") ?? db),
      spec: aMounter("db", ["data"], { on: 2 }).spec,
    };
    previewService(tx, service, [aTaskOf(service, pending)], leaderContext);
    return [volumeIn(tx).transfer?.toNodeId, tx.tasksOfService("db").length];
  },
  {
    "adds it with its task, and plans the move": [{}, ["node2", 1]],
    "updates one whose task waits already": [
      { service: [db], task: [aTaskOf(db, pending)] },
      ["node2", 1],
    ],
  },
);
