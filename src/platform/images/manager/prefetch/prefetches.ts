import type { Clock } from "../../../../base/clock.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { UpcomingImage } from "../../../../gen/skep/UpcomingImage.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Store } from "../../../../store/store.ts";
import { isLive } from "./placement-forecast.ts";
import { type Prefetch, type PrefetchCause, planPrefetches } from "./plan-prefetches.ts";

/** The most images that a node prefetches. Any others are fetched when their tasks are assigned. */
const imagesMax = 16;

export interface PrefetchesDeps {
  readonly store: Pick<Store, "view" | "subscribe">;
  readonly clock: Clock;
  /** Makes the node's session send its message again. */
  readonly wakeSession: (nodeId: string) => void;
}

interface Plan {
  readonly cause: PrefetchCause;
  readonly byNode: ReadonlyMap<string, readonly Prefetch[]>;
  /** The prefetches that may still pull from a registry, by reference. */
  readonly pulls: Map<string, Prefetch[]>;
}

/**
 * The leader's plans of which node prefetches what. A plan does not follow the tasks that its cause creates, since a
 * node that is no longer listed drops its download. A new leader plans again.
 */
export class Prefetches {
  readonly #deps: PrefetchesDeps;
  /** By table and id of the cause. */
  readonly #plans = new Map<string, Plan>();
  readonly stop: () => void;

  constructor(deps: PrefetchesDeps) {
    this.#deps = deps;
    const view = deps.store.view();
    for (const object of view.all("release")) this.#plan({ table: "release", object });
    for (const object of view.all("service")) this.#plan({ table: "service", object });
    for (const object of view.all("volume")) this.#plan({ table: "volume", object });
    this.stop = deps.store.subscribe((events) => {
      for (const event of events) this.#apply(event);
    });
  }

  of(nodeId: string): Prefetch[] {
    return [...this.#plans.values()].flatMap(({ byNode, pulls }) =>
      (byNode.get(nodeId) ?? []).map((prefetch) => ({
        ...prefetch,
        mayPull: pulls.get(prefetch.reference)?.includes(prefetch) ?? false,
      })),
    );
  }

  messageFor(nodeId: string): { upcomingImages?: UpcomingImage[] } {
    const all = this.of(nodeId);
    const node = this.#deps.store.view().get("node", nodeId);
    if (all.length === 0 || !node?.description?.images || node.spec?.availability !== "ACTIVE")
      return {};
    const groups = [...Map.groupBy(all, ({ reference }) => reference)].slice(0, imagesMax);
    return {
      upcomingImages: groups.map(([reference, group]) => {
        const { registryAuth = "", mayPull } = group.find((it) => it.mayPull) ?? group[0] ?? {};
        return { reference, registryAuth, ...(mayPull && { mayPull }) };
      }),
    };
  }

  #apply(event: StoreEvent): void {
    if (event.table === "task") {
      if (this.#plans.size > 0 && event.object.nodeId !== (event.previous?.nodeId ?? ""))
        this.#yieldTo(event.object);
      return;
    }
    if (event.table !== "release" && event.table !== "service" && event.table !== "volume") return;
    if (event.kind === "remove") this.#replace(keyOf(event), undefined);
    else if (event.kind === "create" || !isSameCause(event)) this.#plan(event);
    if (event.table !== "service" || event.object.spec === event.previous?.spec) return;
    // The users of a moving volume may have got another image.
    for (const { cause } of [...this.#plans.values()])
      if (cause.table === "volume") this.#plan(cause);
  }

  #plan(cause: PrefetchCause): void {
    const all = planPrefetches(this.#deps.store.view(), cause, this.#deps.clock.now());
    const pulls = all.filter(({ mayPull }) => mayPull);
    const isMoving = cause.table === "volume" && cause.object.transfer !== null;
    this.#replace(
      keyOf(cause),
      all.length > 0 || isMoving
        ? {
            cause,
            byNode: Map.groupBy(all, ({ nodeId }) => nodeId),
            pulls: Map.groupBy(pulls, ({ reference }) => reference),
          }
        : undefined,
    );
  }

  #replace(key: string, plan: Plan | undefined): void {
    const before = this.#plans.get(key);
    if (plan === undefined) this.#plans.delete(key);
    else this.#plans.set(key, plan);
    for (const nodeId of [...(before?.byNode.keys() ?? []), ...(plan?.byNode.keys() ?? [])])
      this.#deps.wakeSession(nodeId);
  }

  // A pull for a task that went elsewhere would take the registry's bandwidth from that task.
  #yieldTo(task: Task): void {
    const reference = task.spec?.container?.image ?? "";
    const isJoined = ({ nodeId }: Prefetch) =>
      this.#deps.store
        .view()
        .tasksOfNode(nodeId)
        .some((other) => isLive(other) && other.spec?.container?.image === reference);
    for (const { cause, pulls } of this.#plans.values()) {
      const pulling = cause.table === "release" ? pulls.get(reference) : undefined;
      if (pulling === undefined) continue;
      pulls.set(reference, pulling.filter(isJoined));
      for (const { nodeId } of pulling) this.#deps.wakeSession(nodeId);
    }
  }
}

function keyOf({ table, object }: PrefetchCause): string {
  return `${table}/${object.id}`;
}

/** Whether an update leaves alone what the object's plan was made from. */
function isSameCause(event: StoreEvent): boolean {
  if (event.previous === undefined) return false;
  if (event.table === "release") return event.object.state === event.previous.state;
  if (event.table === "service") {
    const { object, previous } = event;
    const hasSameSpec = object.specVersion?.index === previous.specVersion?.index;
    return hasSameSpec && isUpdating(object) === isUpdating(previous);
  }
  if (event.table !== "volume") return true;
  const [now, before] = [event.object, event.previous].map((volume) =>
    volume.transfer ? [volume.transfer.id, ...currentUsersOf(volume)].join() : "",
  );
  return now === before;
}
