import { Backoff } from "../base/async/backoff.ts";
import { type Clock, sleep, type Timer } from "../base/clock.ts";
import { isClusterError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { Task } from "../gen/skep/Task.ts";
import type { Timestamp } from "../gen/skep/Timestamp.ts";
import { hasClaim } from "../model/claim.ts";
import { reservesMore } from "../model/resources.ts";
import { isTerminal } from "../model/task-state.ts";
import { toTimestamp } from "../model/time.ts";
import { mayHaveStorage } from "../model/volumes/task-volumes.ts";
import type { StoreEvent } from "../store/objects.ts";
import { IdSet } from "./id-set.ts";
import { NodeCache } from "./node-cache.ts";
import { batchTasks, placeTasks } from "./place-tasks.ts";
import type { PlacementStore, PlacementTransaction } from "./placement-store.ts";
import { mayReserve, outdatesReservations, withReservations } from "./reservations/held-room.ts";
import { needsScheduling } from "./schedule.ts";
import { type Assignment, type Placements, SchedulingPass } from "./scheduling-pass.ts";
import { Slice } from "./slice.ts";
import { Successors } from "./successors.ts";
import { TaskQueue } from "./task-queue.ts";
import { writeAssignment, writeClaim, writeExplanation } from "./write-placement.ts";

/** A pass starts this long after the last change, but at most `debounceMaxMs` after the first one. */
const debounceMs = 10;
const debounceMaxMs = 100;
/**
 * The maximum time without yielding. The event loop must not block for more than 10 ms, and garbage collection may take
 * 9 ms of that.
 */
const sliceMs = 1;
/**
 * Maximum number of tasks in one entry of the Raft log, which is the store's own limit. The first entries are smaller,
 * because code that V8 has not compiled yet takes ten times as long.
 */
const entryTasks = 50;
const firstEntryTasks = 10;
/**
 * Number of tasks that one `Change` writes. A function for each task would be too much work for the garbage collector.
 * `entryTasks` and `firstEntryTasks` must be multiples of this number.
 */
const changeTasks = 10;
/** Number of tasks to read between clock checks, since a check costs as much as reading a task. */
const clockCheckTasks = 16;
/** After a node has changed, a pass may go on until it has taken this long. Then a new pass starts. */
const passMaxMs = 1_000;

/** Writes placements to the store. */
type Change = (tx: PlacementTransaction) => void;

export interface SchedulerLoopDeps {
  readonly store: PlacementStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Updates the volumes' reservations, before any task is placed. */
  readonly reserve?: () => Promise<void>;
}

/** Assigns PENDING tasks to nodes, or explains in their status why no node fits. Runs on the leader only. */
export class SchedulerLoop {
  readonly #deps: SchedulerLoopDeps;
  readonly #backoff: Backoff;
  readonly #stopping = new AbortController();
  readonly #nodes = new NodeCache();
  /** Tasks to place. */
  readonly #queue = new TaskQueue();
  /** Sources of tasks that have not been read yet: all tasks in the store, or those that waited for capacity. */
  #unread: Iterator<Task>[] = [];
  /** Tasks from the queue whose placement is not written yet. */
  readonly #inProgress = new Set<string>();
  #entryTasks = firstEntryTasks;
  /** Tasks that fit on no node. They are retried when nodes change or tasks end. */
  #waiting = new IdSet();
  /** Whether nodes have changed or tasks have ended since the waiting tasks were last retried. */
  #hasNewCapacity = false;
  /** Whether the next pass must begin by updating the reservations. */
  #mustReserve = false;
  /**
   * When a new pass must replace the current one, because nodes have changed since it read them. "soon" means: once it
   * has taken `passMaxMs`.
   */
  #restart: "no" | "soon" | "now" = "no";
  #timer: Timer | undefined;
  #firstChangeMs: number | undefined;
  #pass: Promise<void> | undefined;
  #unsubscribe: readonly (() => void)[] = [];

  constructor(deps: SchedulerLoopDeps) {
    this.#deps = deps;
    this.#backoff = new Backoff({ initialMs: 50, maxMs: 5_000, random: deps.random });
  }

  start(): void {
    const { store } = this.#deps;
    this.#unsubscribe = [
      store.subscribe((events) => this.#onEvents(events)),
      store.onReset(() => this.#readAll()),
    ];
    this.#readAll();
  }

  /** Stops scheduling. Resolves when the current write to the store has finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#timer?.cancel();
    await this.#pass;
  }

  #readAll(): void {
    const view = this.#deps.store.view();
    this.#nodes.reset(view);
    this.#restart = "now";
    this.#waiting = new IdSet();
    this.#queue.clear();
    this.#mustReserve = mayReserve(view);
    this.#unread = [view.all("task")[Symbol.iterator]()];
    this.#startPassSoon();
  }

  #onEvents(events: readonly StoreEvent[]): void {
    let hasNewTasks = false;
    let affectsRoom = false;
    for (const event of events) {
      if (this.#nodes.onEvent(event) && this.#restart === "no") this.#restart = "soon";
      // An update may replace tasks that the current pass has placed, but a pass does not see those as predecessors.
      if (startsUpdate(event) || outdatesReservations(event)) this.#restart = "now";
      if (mayFreeCapacity(event)) this.#hasNewCapacity = affectsRoom = true;
      if (event.table === "cluster" || event.table === "node") affectsRoom = true;
      if (event.table !== "task") continue;
      const { id } = event.object;
      if (event.kind === "remove" || !needsScheduling(event.object)) {
        this.#waiting.delete(id);
      } else if (!this.#waiting.has(id)) {
        // Writing the explanation of a waiting task also causes an event. It must not be queued again for that.
        this.#queue.add(event.object);
        hasNewTasks = true;
      }
    }
    if (affectsRoom) this.#mustReserve ||= mayReserve(this.#deps.store.view());
    if (this.#retryWaiting() || hasNewTasks || this.#mustReserve) this.#startPassSoon();
  }

  /** Requeues the waiting tasks if capacity may have become available. */
  #retryWaiting(): boolean {
    // Wait for the current pass to end, since the tasks that it fails to place may fit the new capacity too.
    if (!this.#hasNewCapacity || this.#pass !== undefined) return false;
    this.#hasNewCapacity = false;
    if (this.#waiting.size === 0) return false;
    this.#unread.push(this.#tasksOf(this.#waiting));
    this.#waiting = new IdSet();
    return true;
  }

  *#tasksOf(ids: Iterable<string>): Generator<Task> {
    for (const id of ids) {
      const task = this.#deps.store.view().get("task", id);
      if (task !== undefined) yield task;
    }
  }

  /** Starts a pass after a short delay if there is work and none is running. */
  #startPassSoon(): void {
    if (this.#queue.size + this.#unread.length === 0 && !this.#mustReserve) return;
    if (this.#pass !== undefined || this.#stopping.signal.aborted) return;
    const nowMs = this.#deps.clock.monotonic();
    this.#firstChangeMs ??= nowMs;
    this.#timer?.cancel();
    const delayMs = Math.min(debounceMs, this.#firstChangeMs + debounceMaxMs - nowMs);
    this.#timer = this.#deps.clock.setTimer(delayMs, () => {
      this.#firstChangeMs = undefined;
      this.#pass = this.#run().finally(() => {
        this.#pass = undefined;
        this.#retryWaiting();
        this.#startPassSoon();
      });
    });
  }

  async #run(): Promise<void> {
    const { log } = this.#deps;
    try {
      await this.#place(new Slice(this.#deps.clock, sliceMs));
      this.#backoff.reset();
    } catch (error) {
      for (const id of this.#inProgress) this.#waiting.delete(id);
      this.#unread.push(this.#tasksOf([...this.#inProgress]));
      this.#inProgress.clear();
      this.#mustReserve = true;
      const level = isClusterError(error, "NOT_LEADER", "UNAVAILABLE") ? log.debug : log.warn;
      level({ err: error }, "scheduling stopped, trying again later");
      const delayMs = this.#backoff.nextMs();
      // `sleep` rejects only when the loop stops.
      await sleep(this.#deps.clock, delayMs, this.#stopping.signal).catch(() => {});
    }
  }

  /**
   * Runs one pass. It places tasks until the queue is empty, or until it must read the nodes again. Long steps are
   * generators, which yield so that this method can check the time.
   */
  async #place(slice: Slice): Promise<void> {
    const { store, clock } = this.#deps;
    // Assignments that are proposed but not applied yet use ports and resources that still look free in the store.
    await store.catchUp();
    const startMs = clock.monotonic();
    this.#restart = "no";
    if (this.#mustReserve) {
      this.#mustReserve = false;
      await this.#deps.reserve?.();
      if (this.#queue.size + this.#unread.length === 0) return;
    }
    const pass = await this.#beginPass(slice);
    const successors = new Successors(pass);
    let placements: Placements[] = [];
    while (!this.#stopping.signal.aborted) {
      if (slice.isTimeUp()) {
        await this.#commit(placements, slice);
        placements = [];
        await slice.pause();
      }
      if (this.#mustEnd(startMs)) break;
      if (this.#readMore(slice)) continue;
      const ids = this.#queue.take(batchTasks);
      if (ids.length === 0) break;
      const steps = placeTasks(() => store.view(), pass, successors, this.#beginPlacing(ids));
      for (const placed of steps) {
        if (placed !== undefined) placements.push(placed);
        else if (slice.isTimeUp()) await slice.pause();
      }
    }
    if (!this.#stopping.signal.aborted) await this.#commit(placements, slice);
  }

  /** Creates a pass with a copy of the current nodes. */
  async #beginPass(slice: Slice): Promise<SchedulingPass> {
    const { store, clock } = this.#deps;
    while (!this.#nodes.refresh(store.view(), () => slice.isTimeUp())) await slice.pause();
    if (slice.isTimeUp()) await slice.pause();
    const pass = new SchedulingPass(clock.now(), (id) => store.view().get("network", id));
    await slice.run(pass.addNodes(withReservations(store.view(), this.#nodes.infos())));
    return pass;
  }

  /** Marks tasks as in progress. Returns those that still need a node, and each only once if it was queued twice. */
  #beginPlacing(ids: readonly string[]): readonly Task[] {
    const view = this.#deps.store.view();
    const tasks: Task[] = [];
    for (const id of ids) {
      const task = view.get("task", id);
      if (task === undefined || !needsScheduling(task)) continue;
      if (this.#inProgress.has(id) || this.#waiting.has(id)) continue;
      this.#inProgress.add(id);
      tasks.push(task);
    }
    return tasks;
  }

  /** Whether the pass that started at `startMs` must end, because its copy of the nodes is outdated. */
  #mustEnd(startMs: number): boolean {
    if (this.#restart !== "soon") return this.#restart === "now";
    return this.#deps.clock.monotonic() - startMs >= passMaxMs;
  }

  /** Reads more tasks until the time slice ends. Returns false when everything was read. */
  #readMore(slice: Slice): boolean {
    let read = 0;
    for (let source = this.#unread[0]; source !== undefined; source = this.#unread[0]) {
      const next = source.next();
      if (next.done) this.#unread.shift();
      else if (needsScheduling(next.value)) this.#queue.add(next.value);
      read += 1;
      if (read % clockCheckTasks === 0 && slice.isTimeUp()) return true;
    }
    return false;
  }

  /** Writes placements to the store, one entry of the Raft log at a time. Other work can run between entries. */
  async #commit(placements: readonly Placements[], slice: Slice): Promise<void> {
    const changes = this.#changesOf(placements);
    for (let from = 0, to = 0; from < changes.length; from = to) {
      if (from > 0 || slice.isTimeUp()) await slice.pause();
      to = from + Math.ceil(this.#entryTasks / changeTasks);
      await this.#deps.store.batch(changes.slice(from, to));
      this.#entryTasks = Math.min(this.#entryTasks * 2, entryTasks);
    }
    this.#inProgress.clear();
  }

  /** Returns the changes that write the placements. Also adds the tasks without a node to the waiting ones. */
  #changesOf(placements: readonly Placements[]): readonly Change[] {
    const now = toTimestamp(this.#deps.clock.now());
    const changes: Change[] = [];
    for (const { assignments, unplaced } of placements) {
      for (const { taskId } of unplaced) this.#waiting.add(taskId);
      for (const part of chunksOf(unplaced)) {
        changes.push((tx) => {
          for (const unplaced of part) {
            const { claim } = unplaced;
            if (claim === undefined) writeExplanation(tx, unplaced, now);
            else writeClaim(tx, claim, now);
          }
        });
      }
      for (const part of chunksOf(assignments)) {
        changes.push((tx) => {
          for (const assignment of part) this.#assign(tx, assignment, now);
        });
      }
    }
    return changes;
  }

  /** Writes one assignment. If its node no longer accepts tasks, the task is queued again and the pass ends. */
  #assign(tx: PlacementTransaction, assignment: Assignment, now: Timestamp): void {
    const haveNodesChanged = this.#restart !== "no";
    const rejected = writeAssignment(tx, assignment, now, haveNodesChanged);
    if (rejected === undefined) return;
    this.#restart = "now";
    this.#queue.add(rejected);
  }
}

function startsUpdate(event: StoreEvent): boolean {
  return (
    event.table === "service" &&
    event.object.updateStatus !== null &&
    (event.previous?.updateStatus === null ||
      event.previous?.specVersion?.index !== event.object.specVersion?.index)
  );
}

function chunksOf<T>(all: readonly T[]): (readonly T[])[] {
  const parts: (readonly T[])[] = [];
  for (let from = 0; from < all.length; from += changeTasks) {
    parts.push(all.slice(from, from + changeTasks));
  }
  return parts;
}

/** Whether a task that did not fit before may fit after this event. */
function mayFreeCapacity(event: StoreEvent): boolean {
  if (event.table === "node") return event.kind !== "remove";
  if (event.table === "volume") return true;
  if (event.table === "release") return event.object.state !== event.previous?.state;
  if (event.table === "service" && event.previous?.handover) return true;
  if (event.table === "service") return mayHaveStorage(event.previous?.spec?.task);
  if (event.table !== "task") return false;
  const haveManagedVolumesChanged = event.object.kept !== event.previous?.kept;
  if (haveManagedVolumesChanged) return true;
  if (event.previous !== undefined && hasClaim(event.previous) && !hasClaim(event.object)) {
    return true;
  }
  if (event.object.nodeId === "") return false;
  if (event.previous && reservesMore(event.previous, event.object)) return true;
  return event.kind === "remove" || isTerminal(event.object.status?.state ?? "NEW");
}
