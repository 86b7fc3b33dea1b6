import { must } from "../../../../../../src/base/assert.ts";
import type { Node } from "../../../../../../src/gen/skep/Node.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import type { Volume, VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import {
  volumeFor,
  volumeOutOfReach,
} from "../../../../../../src/platform/storage/manager/volumes/users.ts";
import type { StoreView, Transaction } from "../../../../../../src/store/store-view.ts";
import {
  aHolder,
  aVolume,
  type State,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import {
  aHolderOf,
  aMounter,
  aTaskOf,
  aVolumeNamed,
  drained,
  type Mounting,
  ofShop,
  usedBy,
  volumeIn,
} from "./mounting-services.ts";

export const db = aMounter("db");
export const onDrained = { node: [aHolderOf(["log"], drained), aHolder(2, [])] };
export const yielding = { service: { handover: { yielded: ["data"] } } };
export const deleting = { service: { pendingDelete: true } };

/** The fields of the volume `data`, and the other objects. By default the service `db` uses it. */
export type Situation = [volume: VolumeInput, given?: State];

export function stateOf([volume, given]: Situation): Transaction {
  return stateWithData({
    service: [db],
    node: [aHolderOf(["log"]), aHolder(2, [])],
    ...given,
    volume: [aVolume({ ...usedBy("db"), ...volume }), ...(given?.volume ?? [])],
  });
}

/** Lets a table ask something about `data` in each situation. */
export function ofData(decide: (tx: Transaction, volume: Volume) => unknown) {
  return (given: Situation): unknown => {
    const tx = stateOf(given);
    return decide(tx, volumeIn(tx));
  };
}

export function nodeIn(tx: Transaction, n: number): Node {
  return must(tx.get("node", `node${n}`), "the node");
}

/** The service with these tasks, whose ids are `t0`, `t1` and so on. */
export function running(service: Service, ...tasks: TaskInput[]): State {
  return {
    service: [service],
    task: tasks.map((task, at) => aTaskOf(service, { id: `t${at}`, ...task })),
  };
}

export function dbOn(on: number): State {
  return { service: [aMounter("db", ["data"], { on })] };
}

/** `db` also writes the volume `log`. */
export function withLog(log: VolumeInput = {}, given: State = {}): State {
  return {
    service: [aMounter("db", ["data", "log:/log"])],
    volume: [aVolumeNamed("log", { ...usedBy("db"), ...log })],
    ...given,
  };
}

/** `data` belongs to `shop`, and only the guest `blog_db` runs with it. */
export function orphaned(
  volume: VolumeInput = {},
  guest: Mounting = {},
  given: State = {},
): Situation {
  return [
    { labels: ofShop, ...usedBy("blog_db"), ...volume },
    { ...running(aMounter("blog_db", ["data"], guest), {}), ...given },
  ];
}

/** The same, while `shop_db` mounts it too. */
export function visited(
  volume: VolumeInput = {},
  guest: Mounting = {},
  given: State = {},
): Situation {
  return orphaned({ ...usedBy("shop_db", "blog_db"), ...volume }, guest, {
    service: [aMounter("shop_db"), aMounter("blog_db", ["data"], guest)],
    ...given,
  });
}

/** `blog_db` has `data`, and is a guest of `log`, which `shop_db` mounts. */
export function visiting(
  log: VolumeInput = {},
  given: State = {},
  data: VolumeInput = {},
): Situation {
  return [
    { ...usedBy("blog_db"), ...data },
    {
      service: [aMounter("blog_db", ["data", "log:/log"]), aMounter("shop_db", ["log"])],
      volume: [aVolumeNamed("log", { labels: ofShop, ...usedBy("shop_db", "blog_db"), ...log })],
      ...given,
    },
  ];
}

/** The id of the volume that a service gets for the name `data`, or "out of reach" if it would wait without end. */
export function choiceFor(view: StoreView, service: Service): string {
  const { id } = volumeFor(view, service, "data");
  return volumeOutOfReach(view, service, "data")?.id === id ? "out of reach" : id;
}
