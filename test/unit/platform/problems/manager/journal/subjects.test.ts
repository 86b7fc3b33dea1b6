import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { StackExpiryInput } from "../../../../../../src/gen/skep/StackExpiry.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { findTarget } from "../../../../../../src/platform/problems/manager/journal/about.ts";
import { journalEntriesOf } from "../../../../../../src/platform/problems/manager/journal/entries-of.ts";
import type { TargetKind } from "../../../../../../src/platform/problems/model/journal-api.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import type { StoreEvent } from "../../../../../../src/store/objects.ts";
import {
  aNetwork,
  aNode,
  aService,
  aTask,
  aTaskSpec,
} from "../../../../../support/fakes/builders.ts";
import {
  aFile,
  aHost,
  aNamedService,
  aRoutedService,
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const task = aTaskSpec({
  container: {
    secrets: [{ secretId: "id-s" }, { secretId: "own" }],
    configs: [{ configId: "id-c" }],
  },
  networks: [{ target: "network1" }],
});
const world: State = {
  service: [
    aNamedService("shop_db", { task }),
    aNamedService("blog_db", { task }),
    aNamedService("shop_old", { task }, { pendingDelete: true }),
    aRoutedService("shop_web", "a.test:80"),
    aRoutedService("blog_web", "b.test:80"),
  ],
  task: [aTask(), aTask({ id: "global", slot: 0 })],
  secret: [
    aFile("s"),
    aFile("unused"),
    { id: "own", spec: { annotations: { name: "own", labels: { [stackLabel]: "shop" } } } },
  ],
  config: [aFile("c")],
  network: [aNetwork()],
};
const concerns = (stack: string, ...services: string[]) => having({ about: { stack, services } });

table(
  "what the journal names for a request about",
  ([kind, ref]: [TargetKind, string]) => findTarget(stateWithData(world), kind, ref),
  {
    "a volume": [["volume", "data"], having({ about: { volume: "data" } })],
    "a task": [["task", "task1"], having({ name: "web.1", about: { node: "host1" } })],
    "a global task": [["task", "global"], having({ name: "web.host1" })],
    "a stack": [["stack", "shop"], concerns("shop", "shop_db", "shop_web")],
    "an empty stack": [["stack", "new"], concerns("new")],
    "a site": [["site", "a.test"], concerns("shop", "shop_web")],
    "sites of two stacks": [["site", "a.test,b.test"], concerns("", "shop_web", "blog_web")],
    "a shared secret": [["secret", "s"], concerns("", "shop_db", "blog_db")],
    "a stack's secret, without other stacks": [["secret", "own"], concerns("shop", "shop_db")],
    "an unused secret": [["secret", "unused"], concerns("")],
    "a config": [["config", "c"], concerns("", "shop_db", "blog_db")],
    "a network": [["network", "backend"], concerns("", "shop_db", "blog_db")],
    "an unknown volume": [["volume", "x"], undefined],
    "an unknown node": [["node", "x"], undefined],
    "an unknown task": [["task", "x"], undefined],
    "an unknown secret": [["secret", "x"], undefined],
  },
);

const ofNode = (previous: Node, object: Node): StoreEvent => ({
  kind: "update",
  table: "node",
  previous,
  object,
});
const ofVolume = (previous: VolumeInput, object: VolumeInput): StoreEvent => ({
  kind: "update",
  table: "volume",
  previous: aVolume(previous),
  object: aVolume(object),
});
const ofExpiry = (given: StackExpiryInput, isEnding = false): StoreEvent => ({
  kind: "update",
  table: "expiry",
  previous: completeObject("expiry", { isEnding }),
  object: completeObject("expiry", { isEnding: true, at: { seconds: 1 }, ...given }),
});
const down = { status: { state: "DOWN" } } as const;
const [worker, manager] = [aHost(1), aHost(1, {}, { role: "MANAGER" })];
const closing = aHost(1, { shuttingDown: true }, { managerStatus: { leader: true } });
const transfer = { id: "t", copyId: "copy1" };

table(
  "the facts of the journal",
  (event: StoreEvent) =>
    [...journalEntriesOf([event], stateWith({ service: [aService()] }), 5_000)].map(
      ({ fact }) => fact,
    ),
  {
    "have a join": [
      ofNode(aNode({ description: null }), worker),
      having([{ change: "joined", detail: "worker" }]),
    ],
    "have a removal": [
      { kind: "remove", table: "node", object: worker },
      having([{ change: "removed" }]),
    ],
    "have a promotion": [ofNode(worker, manager), having([{ change: "promoted" }])],
    "have the promotion of a node that is down": [
      ofNode(aHost(1, {}, down), aHost(1, {}, { ...down, role: "MANAGER" })),
      having([{ change: "promoted", detail: "down" }]),
    ],
    "have a demotion": [ofNode(manager, worker), having([{ change: "demoted" }])],
    "have an upgrade": [
      ofNode(worker, aHost(1, { engine: { engineVersion: "2" } })),
      having([{ change: "version", detail: "2" }]),
    ],
    "have an election and a shutdown": [
      ofNode(worker, closing),
      having([{ type: "election" }, { change: "shutting-down" }]),
    ],
    "have those only once": [ofNode(closing, closing), []],
    "lack a transfer that begins": [ofVolume({}, { transfer }), []],
    "lack one that goes on": [ofVolume({ transfer }, { transfer }), []],
    "lack one that was not needed": [ofVolume({ transfer: { id: "t" } }, {}), []],
    "have an expiry": [ofExpiry({}), [{ type: "stack-expired" }]],
    "have it only once": [ofExpiry({}, true), []],
    "lack one that has not begun": [ofExpiry({ isEnding: false }), []],
    "take no early removal for one": [ofExpiry({ at: { seconds: 9 } }), []],
    "take no removal without a date for one": [ofExpiry({ at: null }), []],
  },
);
