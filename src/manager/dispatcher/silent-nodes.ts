import { isDeepStrictEqual } from "node:util";
import type { Clock, Timer } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { HostWatch, HostWatches } from "../../rpc/host-watch.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { Store } from "../../store/store.ts";
import { isBackend, planOutOfRotation } from "./plan-rotation.ts";

const checkMs = 200;

export interface SilentNodesDeps {
  readonly store: Pick<Store, "view">;
  /** Receives all tasks that are out of rotation, whenever they may have changed. */
  readonly onOutOfRotation: (tasks: readonly Task[]) => void;
  /** Called when a node has fallen silent, or answers again. */
  readonly onSilence?: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Watched {
  readonly watch: HostWatch;
  /** When the node can be silent at the earliest; undefined before its first check. */
  dueMs?: number;
}

/**
 * Takes the tasks of a node out of rotation while its host answers nothing, long before missing heartbeats mark the
 * node as down (decision 0034). Nothing is stored.
 */
export class SilentNodes {
  readonly #deps: SilentNodesDeps;
  readonly #watched = new Map<string, Watched>();
  /** The number of backends on each node that has any. */
  readonly #backends = new Map<string, number>();
  #silent: ReadonlySet<string> = new Set();
  #timer: Timer | undefined;

  constructor(deps: SilentNodesDeps) {
    this.#deps = deps;
  }

  /** Counts the backends in the store. All later changes must be passed to `apply`. */
  start(peers: readonly { nodeId: string; address: string }[] = [], hosts?: HostWatches): void {
    for (const task of this.#deps.store.view().all("task")) this.#count(task, 1);
    for (const { nodeId, address } of peers)
      if (this.isChecked(nodeId)) this.watch(nodeId, hosts?.connect(address));
  }

  stop(): void {
    for (const { watch } of this.#watched.values()) watch.stop();
    this.#watched.clear();
    this.#timer?.cancel();
  }

  has(nodeId: string): boolean {
    return this.#silent.has(nodeId);
  }

  /** Only nodes with backends are checked, unless there is a floating address, which any node may have to take. */
  isChecked(nodeId: string): boolean {
    return this.#backends.has(nodeId) || this.#checksAll;
  }

  /** Replaces the node's watch. A node without one counts as answering. */
  watch(nodeId: string, watch: HostWatch | undefined): void {
    this.#watched.get(nodeId)?.watch.stop();
    if (watch === undefined) this.#watched.delete(nodeId);
    else this.#watched.set(nodeId, { watch });
    this.#schedule();
  }

  apply(event: StoreEvent): void {
    if (event.table === "node" && event.kind === "remove") this.watch(event.object.id, undefined);
    if (event.table === "cluster") this.#schedule();
    if (event.table !== "task") return;
    if (event.kind === "update" && event.previous !== undefined) this.#count(event.previous, -1);
    this.#count(event.object, event.kind === "remove" ? -1 : 1);
    this.#schedule();
  }

  get #checksAll(): boolean {
    return Boolean(this.#deps.store.view().cluster()?.floating);
  }

  #count(task: Task, change: number): void {
    if (!isBackend(task)) return;
    const count = (this.#backends.get(task.nodeId) ?? 0) + change;
    if (count > 0) this.#backends.set(task.nodeId, count);
    else this.#backends.delete(task.nodeId);
  }

  #schedule(): void {
    // With backends on one node alone, requests have nowhere else to go.
    const hasChoice = this.#backends.size > 1 || this.#checksAll;
    const isNeeded = this.#silent.size > 0 || (hasChoice && this.#watched.size > 0);
    if (!isNeeded || this.#timer !== undefined) return;
    this.#timer = this.#deps.clock.setTimer(checkMs, () => {
      this.#timer = undefined;
      this.#check();
      this.#schedule();
    });
  }

  #check(): void {
    const { store, log, onOutOfRotation } = this.#deps;
    const before = this.#silent;
    const silent = this.#findSilent();
    if (silent.size === 0 && before.size === 0) return;
    this.#silent = silent;
    if (!isDeepStrictEqual(silent, before)) this.#deps.onSilence?.();
    for (const nodeId of silent) {
      if (!before.has(nodeId)) log.info({ nodeId }, "a node's host has stopped answering");
    }
    const late = [...this.#watched].filter(([, { watch }]) => watch.state().kind !== "answering");
    onOutOfRotation(planOutOfRotation(store.view(), silent, new Set(late.map(([id]) => id))));
  }

  #findSilent(): Set<string> {
    const nowMs = this.#deps.clock.monotonic();
    const silent = new Set<string>();
    for (const nodeId of (this.#checksAll ? this.#watched : this.#backends).keys()) {
      const node = this.#watched.get(nodeId);
      if (node === undefined) continue;
      if (node.dueMs === undefined) node.watch.probeOften();
      else if (node.dueMs > nowMs) continue;
      const { kind, safeForMs } = node.watch.state();
      node.dueMs = nowMs + safeForMs;
      if (kind === "silent") silent.add(nodeId);
    }
    return silent;
  }
}
