import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { planManagedVolumes } from "../../../../../../src/platform/storage/manager/managed/plan-managed.ts";
import { rememberRemoval } from "../../../../../../src/platform/storage/manager/managed/removed-services.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { type State, stateWithData } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";
import {
  aHolderOf,
  aMounter,
  anonymous,
  aTaskOf,
  composed,
  type Mounting,
  pending,
} from "../volumes/mounting-services.ts";
import { db, running } from "../volumes/used-volumes.ts";

const shop = (mounts: string[], given: Mounting = {}) =>
  aMounter("shop_db", mounts, { ...composed, ...given });
const [current, earlier] = [shop(["data"]), shop(["data"], { image: "db:0" })];
const undoing = { release: [{ id: "shop/1", stack: "shop", state: "RELEASE_UNDOING" }] } as const;

table(
  "the images of the services that are remembered after a removal",
  ([service, services, given]: [Service, Service[], State?]) => {
    const tx = stateWithData({
      cluster: [aCluster(services.length > 0 ? { removedServices: { services } } : {})],
      ...given,
    });
    rememberRemoval(tx, service);
    return tx.cluster()?.removedServices?.services.map(({ spec }) => spec?.task?.container?.image);
  },
  {
    "include one with a named volume": [[current, []], ["db:1"]],
    "include one with an anonymous volume": [
      [shop([""]), [], { node: [aHolderOf([anonymous])] }],
      ["db:1"],
    ],
    "are not written for one without data": [[shop([]), []], undefined],
    "keep other services": [
      [current, [aMounter("shop_web", ["data"], { image: "web:1" })]],
      ["web:1", "db:1"],
    ],
    "replace an earlier one of the name": [[current, [earlier]], ["db:1"]],
    "drop that if the last had no data": [[shop([]), [earlier]], []],
    "keep it when a failed deploy is undone": [[current, [earlier], undoing], ["db:0"]],
    "include an unknown one even then": [[current, [], undoing], ["db:1"]],
    "lose the oldest beyond 128 KiB": [
      [current, [aMounter("shop_web", ["data"], { image: "x".repeat(128 * 1024) })]],
      ["db:1"],
    ],
  },
);

const hostname = "first";

table(
  "the hostname that a service stores for a slot",
  ([service, ...tasks]: [Service, ...TaskInput[]]) =>
    planManagedVolumes(stateWithData(running(service, ...tasks)), service).services[0]?.kept
      ?.hostnames[0]?.hostname,
  {
    "is that of its serving task": [[current, { hostname }], hostname],
    "is not that of a waiting one": [[current, { ...pending, hostname }], undefined],
    "is not that of one without Compose's meaning": [
      [current, { hostname, spec: aTaskOf(db).spec }],
      undefined,
    ],
    "is none without data": [[shop([]), { hostname }], undefined],
    "goes by the highest id of several": [
      [current, { id: "b" }, { id: "c", hostname }, { id: "a" }],
      hostname,
    ],
  },
);
