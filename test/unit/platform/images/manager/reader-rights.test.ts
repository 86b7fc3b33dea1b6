import assert from "node:assert/strict";
import type { NodeInput } from "../../../../../src/gen/skep/Node.ts";
import {
  type CatalogHost,
  catalogHandlers,
} from "../../../../../src/platform/images/manager/catalog-server.ts";
import { authorizeImageRead } from "../../../../../src/platform/images/manager/image-catalog.ts";
import { Prefetches } from "../../../../../src/platform/images/manager/prefetch/prefetches.ts";
import { pullLogin } from "../../../../../src/platform/images/manager/pull-login.ts";
import type { CallContext } from "../../../../../src/rpc/call.ts";
import { aService, aServiceSpec, aTask } from "../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../support/fakes/fake-clock.ts";
import {
  aHost,
  aNamedService,
  aTaskSpecMounting,
  aVolume,
  type State,
  stateWithData,
} from "../../../../support/fakes/states.ts";
import { accepted, partOf, refused, table } from "../../../../support/tables.ts";

const spec = aTaskSpecMounting("data");
const db = aNamedService("shop_db", { task: spec });
const movingTo = (toNodeId: string) => ({
  volume: [
    aVolume({
      users: [{ service: "shop_db", slot: 1, isCurrent: true }],
      transfer: { id: "t", toNodeId },
    }),
  ],
});
const reader = (given: NodeInput) => ({ node: [aHost(2, { images: {} }, given)] });
const ordered = (reference: string) => reader({ imageOrders: [{ reference }] });
const running = (serviceId: string, image: string) => ({
  task: [aTask({ nodeId: "node2", serviceId, spec: { container: { image } } })],
});
const viewOf = (given: State) =>
  stateWithData({ service: [db, aNamedService("shop_web")], ...given });
const prefetchesOf = (given: State) =>
  new Prefetches({
    store: { view: () => viewOf(given), subscribe: () => () => {} },
    clock: new FakeClock(),
    wakeSession() {},
  }).of("node2");
const denied = refused(/node node2 has no task with image/);
const updating = {
  ...reader({}),
  ...running("shop_db", "db:0"),
  service: [aService({ ...db, previousSpec: aServiceSpec(), updateStatus: { state: "UPDATING" } })],
};
type Given = [State, reference?: string];

table(
  "a node's right to read an image",
  ([given, reference = "db:1"]: Given) =>
    authorizeImageRead(viewOf(given), "node2", reference, prefetchesOf(given)),
  {
    "needs a reason": [[{}], denied],
    "comes with a task": [[running("shop_db", "db:1")], accepted],
    "ends with the node's removal": [[{ ...running("shop_db", "db:1"), node: [] }], denied],
    "comes with an order": [[ordered("db:1")], accepted],
    "does not come with an order for another image": [[ordered("db:2")], denied],
    "is given to a build node": [
      [reader({ spec: { annotations: { labels: { "skep.builder": "true" } } } })],
      accepted,
    ],
    "comes with an update": [[updating], accepted],
    "covers only the image of that update": [[updating, "db:2"], denied],
    "comes with a volume that moves there": [[movingTo("node2")], accepted],
    "covers only the images of that volume's users": [[movingTo("node2"), "db:2"], denied],
    "does not come with a move elsewhere": [[movingTo("node3")], denied],
  },
);

table(
  "the login that a stack has lent",
  (given: State) =>
    pullLogin(
      viewOf(given),
      { find: (stack) => `of ${stack}` },
      "node2",
      "db:1",
      prefetchesOf(given),
    ),
  {
    "goes to a node with a task of that image": [running("shop_db", "db:1"), "of shop"],
    "goes to a node whose task will be updated": [updating, "of shop"],
    "is kept from a node with another service": [running("shop_web", "web:1"), ""],
    "goes to a node that shall keep a copy": [ordered("db:1"), "of shop"],
    "is kept from one that copies another image": [ordered("db:2"), ""],
    "goes to the receiver of the volume": [movingTo("node2"), "of shop"],
    "is kept from others during a move": [movingTo("node3"), ""],
    "is kept from a removed node": [{ node: [] }, ""],
  },
);

describe("the catalog's check of a worker without a task", () => {
  const ask = async (isLeader: boolean, isDebugging: boolean) => {
    const host = partOf<CatalogHost>({
      store: { view: () => viewOf({}) },
      platform: { debugsWith: () => isDebugging, prefetchesOf: () => [] },
      isLeader: () => isLeader,
      leaderAddress: () => undefined,
    });
    await catalogHandlers(
      () => host,
      new FakeClock(),
      () => assert.fail("no image is offered"),
    ).checkReader({ nodeId: "node2", reference: "db:1" }, partOf<CallContext>({}));
  };

  it("fails", () => assert.rejects(ask(true, false), { code: "PERMISSION_DENIED" }));
  it("passes while an administrator debugs with the image", () =>
    assert.doesNotReject(ask(true, true)));
  it("is left to the leader", () => assert.rejects(ask(false, true), { code: "NOT_LEADER" }));
});
