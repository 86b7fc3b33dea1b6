import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import type { VolumeCopyInput } from "../../../../../../src/gen/skep/VolumeCopy.ts";
import { drainBlocker } from "../../../../../../src/platform/storage/manager/volumes/plan-move.ts";
import { requestUse } from "../../../../../../src/platform/storage/manager/volumes/requests.ts";
import { volumeFor } from "../../../../../../src/platform/storage/manager/volumes/users.ts";
import { aHolder, aVolume, stateWithData } from "../../../../../support/fakes/states.ts";
import { refused, table } from "../../../../../support/tables.ts";
import {
  aMounter,
  aMove,
  drained,
  homeOn,
  leaderContext,
  ofShop,
  usedBy,
} from "./mounting-services.ts";
import {
  choiceFor,
  db,
  nodeIn,
  ofData,
  running,
  stateOf,
  withLog,
  yielding,
} from "./used-volumes.ts";

const on = (n: number, name = "db") => aMounter(name, ["data"], { on: n });
const homeless = { users: [{ service: "web", isCurrent: true }], home: null };

table(
  "a service that may run only on node2",
  ([name, volume, other]: [string, VolumeInput, Service]) =>
    choiceFor(stateOf([volume, running(other)]), on(2, name)),
  {
    "takes a volume from a former user": [
      ["db", { users: [{ service: "web", hasUsed: true }] }, aMounter("web", [])],
      "data",
    ],
    "takes it from one that has yielded it": [
      ["db", usedBy("web"), aMounter("web", ["data"], yielding)],
      "data",
    ],
    "takes none from a user that must leave too": [
      ["db", usedBy("web"), on(9, "web")],
      "out of reach",
    ],
    "is not hindered by its own former spec": [
      ["db", { users: [{ service: "db", isCurrent: true }] }, on(1)],
      "data",
    ],
    "does not count another's use as its own": [
      ["db", { users: [{ service: "db" }, ...usedBy("web").users] }, aMounter("web")],
      "out of reach",
    ],
    "shares a new volume on a common node": [["db", homeless, aMounter("web")], "data"],
    "takes its stack's volume from a guest": [
      ["shop_db", { labels: ofShop, ...usedBy("blog_db") }, aMounter("blog_db")],
      "data",
    ],
    "takes none from its own stack": [
      ["shop_db", { labels: ofShop, ...usedBy("shop_web") }, on(1, "shop_web")],
      "out of reach",
    ],
    "takes no undeclared one from a stack": [
      ["db", usedBy("blog_db"), aMounter("blog_db")],
      "out of reach",
    ],
    "does not wait for a volume without an owner": [
      ["blog_db", usedBy("web"), aMounter("web")],
      "out of reach",
    ],
    "does not wait for one without data": [
      ["blog_db", { ...homeless, labels: ofShop }, on(1, "web")],
      "out of reach",
    ],
  },
);

table(
  "a new service that may use several volumes of a name",
  (ids: string[]) =>
    volumeFor(stateWithData({ volume: ids.map((id) => aVolume({ id })) }), db, "data").id,
  {
    "gets the lowest id": [["data@a", "data", "data@b"], "data"],
  },
);

const second = (...copies: VolumeCopyInput[]) => ({ node: [aHolder(1), aHolder(2, copies)] });
const switching = { ...aMove, kind: "TRANSFER_USE" } as const;

table(
  "the user's choice of the copy on node2",
  ofData(
    (tx) =>
      requestUse(tx, { ref: "data", copy: "", empty: false }, nodeIn(tx, 2), leaderContext)
        .transferId,
  ),
  {
    "accepts a home that has gone back in time": [
      [
        { home: { ...homeOn(2), generation: 2 } },
        second({ generation: 1 }, { id: "old", state: "COPY_ASIDE" }),
      ],
      "new",
    ],
    "brings back a home that was set aside": [
      [{ home: homeOn(2) }, second({ state: "COPY_ASIDE" })],
      "new",
    ],
    "joins a switch to the same copy": [[{ transfer: switching }, second({})], "t"],
    "joins no switch to another": [
      [{ transfer: { ...switching, copyId: "other" } }, second({})],
      refused(/on its way/),
    ],
  },
);

const replacing = (copyId: string) => ({
  replaced: [{ copyId, nodeId: "node2", at: { seconds: 1 } }],
});

table(
  "a used volume returns to a replaced copy",
  (alone: boolean) => {
    const tx = stateOf([
      replacing("copy2"),
      withLog(replacing("log2"), second({}, { id: "log2", name: "log" })),
    ]);
    return requestUse(
      tx,
      { ref: "data", copy: "", empty: false, alone },
      nodeIn(tx, 2),
      leaderContext,
    ).volumeIds;
  },
  {
    "with the other volume of its task": [false, ["data", "log"]],
    "alone on request": [true, ["data"]],
  },
);

table("the forecast of draining one of two nodes", ofData(drainBlocker), {
  "finds no obstacle if the other is free": [[{}], ""],
  "says why that cannot take the volume": [
    [{}, { node: [aHolder(1), aHolder(2, [], drained)] }],
    /host2 is drained$/,
  ],
  "is open for an outdated copy": [
    [{ home: { ...homeOn(1), generation: 2 } }, { node: [aHolder(1, [{ generation: 1 }])] }],
    "",
  ],
});
