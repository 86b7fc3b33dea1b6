import { must } from "../../../../../../src/base/assert.ts";
import type { ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { withReason } from "../../../../../../src/model/reasons.ts";
import { journalEntriesOf } from "../../../../../../src/platform/problems/manager/journal/entries-of.ts";
import { entryJson } from "../../../../../../src/rest/history/journal/entry-json.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import type { ObjectOf, StoreEvent, TableName } from "../../../../../../src/store/objects.ts";
import { aCluster, aNode, aTask } from "../../../../../support/fakes/builders.ts";
import {
  aNamedService,
  aVolume,
  down,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const update = <T extends TableName>(table: T, previous: ObjectOf[T], object: ObjectOf[T]) =>
  ({ kind: "update", table, previous, object }) as const;
const remove = <T extends TableName>(table: T, object: ObjectOf[T]) =>
  ({ ...update(table, object, object), kind: "remove" }) as const;
const create = <T extends TableName>(table: T, object: ObjectOf[T]) =>
  ({ kind: "create", table, object }) as const;
const entries = (...events: StoreEvent[]) => [...journalEntriesOf(events, stateWithData(), 0)];
const says = (fact: object, id = /./) => having([{ id, fact }]);

const web = aNamedService("shop_web");
const next = { specVersion: { index: 2 } };
const scale = update(
  "service",
  web,
  aNamedService("shop_web", { replicated: { replicas: 3 } }, next),
);
const leaving = { ...web, pendingDelete: true };
const failed = aNamedService(
  "shop_web",
  {},
  { failures: { records: [{ cause: "oom", isKill: true }] } },
);
const removed = says({ action: "removed" }, /^removed\//);

table("the journal of a service", (event: StoreEvent) => entries(event), {
  "has its creation": [create("service", web), says({ action: "created" }, /created$/)],
  "has its removal": [remove("service", web), removed],
  "has the removal as soon as it begins": [update("service", web, leaving), removed],
  "does not repeat it at its end": [remove("service", leaving), []],
  "names only the fields that have changed": [scale, says({ changes: [["Replicas", "1", "3"]] })],
  "omits an update to the same spec": [update("service", web, { ...web, ...next }), []],
  "omits a write within a version": [
    update("service", web, { ...web, spec: scale.object.spec }),
    [],
  ],
  "marks a kill": [update("service", web, failed), says({ cause: "oom", isKill: true })],
  "omits failures during the removal": [
    update("service", leaving, { ...failed, pendingDelete: true }),
    [],
  ],
});

const release = (given: ReleaseInput) =>
  completeObject("release", { id: "r", stack: "shop", state: "RELEASE_DEPLOYING", ...given });
const begun = { begunAt: { seconds: 1 } };
const undone = { ...begun, undoneAt: { seconds: 2 } };

table(
  "a write of a service beside a release",
  ([from, to, stack = "shop"]: [object, object, string?]) =>
    entries(
      scale,
      update("release", release({ stack, steps: [from] }), release({ stack, steps: [to] })),
    ).length,
  {
    "has no entry if a step begins": [[{}, begun], 0],
    "has none if a step is undone": [[begun, undone], 0],
    "has one if the step still waits": [[{}, {}], 1],
    "has one if the step was undone before": [[undone, undone], 1],
    "has one if the step is another stack's": [[{}, begun, "blog"], 1],
  },
);

const moving = aVolume({ transfer: { id: "t", copyId: "copy2", toNodeId: "node2" } });
const moved = (given: VolumeInput) => update("volume", moving, aVolume(given));
const home = { copyId: "copy2" };
const deployed = release({ state: "RELEASE_DEPLOYED" });

table("the journal of a swarm", (event: StoreEvent) => entries(event), {
  "has a node that goes down": [
    update("node", aNode(), aNode(down)),
    says({ change: "down" }, /node1\/0$/),
  ],
  "has its return": [update("node", aNode(down), aNode()), says({ change: "back" })],
  "omits that it stays down": [update("node", aNode(down), aNode(down)), []],
  "has its removal": [remove("node", aNode()), says({ change: "removed" }, /^removed\//)],
  "omits a node without a name": [create("node", aNode({ description: null })), []],
  "has a restore": [
    update("cluster", aCluster(), aCluster({ restoreIds: ["r"] })),
    says({ type: "swarm-restored" }),
  ],
  "omits other writes of the cluster": [update("cluster", aCluster(), aCluster()), []],
  "omits its creation": [create("cluster", aCluster()), []],
  "has a volume's move": [moved({ home }), says({ from: "host1", error: undefined })],
  "has a failed move": [
    moved({ failure: { transferId: "t", reason: "full" } }),
    says({ error: "full" }),
  ],
  "omits a move that goes on": [moved({ ...moving, home }), []],
  "omits a move that was not needed": [moved({}), []],
  "names the services that a release changes": [
    create(
      "release",
      release({
        steps: [
          { name: "a", action: "STEP_KEEP" },
          { name: "b", action: "STEP_UPDATE" },
        ],
      }),
    ),
    having([{ services: ["b"] }]),
  ],
  "has its success": [
    update("release", release({}), deployed),
    says({ type: "release-ended", error: undefined }),
  ],
  "does not repeat it": [update("release", deployed, deployed), []],
});

const automatic = { hostname: "host1", lastSeenAt: { seconds: 180 } };
const restoring = aVolume({
  transfer: { ...moving.transfer, kind: "TRANSFER_RESTORE", backupAt: { seconds: 60 }, automatic },
});
const restored = (given: VolumeInput) => update("volume", restoring, aVolume(given));
const stopped = { ...must(aTask().status, "a status"), err: "stopped by its node" };
const fenced = { ...aTask(), status: withReason(stopped, { kind: "fenced" }) };

table(
  "the timeline of an automatic restore",
  (event: StoreEvent) =>
    entries(event)
      .map((first) => entryJson({ first, count: 1, lastMs: 0 }).Text)
      .join("\n"),
  {
    "has its start": [
      update("volume", aVolume(), restoring),
      /^Skep began to restore volume data on host2 to \S+T00:01:00Z, after the loss of node host1$/,
    ],
    "omits its progress": [update("volume", restoring, restoring), ""],
    "has the switch": [
      restored({ home }),
      /^Volume data was restored automatically .* from \S+T00:01:00Z to \S+T00:03:00Z are missing$/,
    ],
    "has a failure": [
      restored({ failure: { transferId: "t", reason: "full" } }),
      /^Volume data could not be restored automatically on host2 .*: full$/,
    ],
    "has a dropped restore": [restored({}), /^The automatic restore .* was dropped, .* on host1$/],
    "has a fenced task": [update("task", aTask(), fenced), /task .* was stopped by its node$/],
    "has it once": [update("task", fenced, fenced), ""],
  },
);
