import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { randomInteger } from "../../../src/base/random.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { VolumeInventory } from "../../../src/gen/skep/VolumeInventory.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { namedVolumesOf } from "../../../src/model/volumes/task-volumes.ts";
import { mayAdvance } from "../../../src/platform/storage/worker/commands/generations.ts";
import { describeCopy } from "../../../src/platform/storage/worker/commands/inventory.ts";
import { nextCopyStep } from "../../../src/platform/storage/worker/commands/next-copy-step.ts";
import { findUseBlocker } from "../../../src/platform/storage/worker/commands/use-blocker.ts";
import { SimBackups } from "./backups.ts";
import { SimTransfers, type TransferSurroundings } from "./transfers.ts";
import type { SimContainer, SimCopy } from "./volume-oracle.ts";

type VolumeSurroundings = TransferSurroundings<SimVolumeNode>;

const stepEveryMs = 300;
const rowsPerGeneration = 25;
const patienceMs = 10_000;

/**
 * The volumes of a simulated worker. Disk and containers outlast the daemon, and orders do not. The product's pure
 * functions decide what happens to the copies, and whether a task may have one.
 */
export class SimVolumeNode {
  readonly name: string;
  readonly copies = new Set<SimCopy>();
  readonly containers = new Map<string, SimContainer>();
  /** A full disk takes no incoming data. */
  isFull = false;
  readonly #world: VolumeSurroundings;
  readonly #removedIds: string[] = [];
  readonly #refusedSinceMs = new Map<string, number>();
  #orders: Map<string, VolumeOrder> | undefined;
  #transfers: SimTransfers | undefined;
  #backups: SimBackups | undefined;
  #made = 0;

  constructor(name: string, world: VolumeSurroundings) {
    this.name = name;
    this.#world = world;
    world.oracle.hosts.push(this);
  }

  /** `clock` is that of the daemon's new process. */
  daemonStarted(clock: Clock): void {
    const transfers = new SimTransfers(this, this.#world);
    const backups = new SimBackups(this, this.#world);
    this.#transfers = transfers;
    this.#backups = backups;
    const step = (): void => {
      clock.setTimer(randomInteger(this.#world.random, 10, stepEveryMs), step);
      if (this.#orders === undefined) return;
      transfers.step([...this.#orders.values()]);
      backups.step([...this.#orders.values()]);
      this.#followOrders();
      this.#advanceGenerations();
    };
    step();
  }

  /** The guard thaws the containers. With `power` they end too, and what was not synced is lost. */
  daemonEnded(power: boolean): void {
    this.#orders = undefined;
    this.#transfers = undefined;
    this.#backups = undefined;
    if (!power) return;
    this.containers.clear();
    for (const copy of this.copies) if (copy.state === "COPY_INCOMING") copy.rows = 0;
  }

  /** `changes` has undefined for orders that were removed. */
  takeOrders(isComplete: boolean, changes: ReadonlyMap<string, VolumeOrder | undefined>): void {
    if (isComplete) this.#orders = new Map();
    for (const [id, order] of changes) {
      if (order === undefined) this.#orders?.delete(id);
      else this.#orders?.set(id, order);
    }
  }

  ordersOf(name: string): VolumeOrder[] | undefined {
    return this.#orders && [...this.#orders.values()].filter((order) => order.name === name);
  }

  find(id: string): SimCopy | undefined {
    return [...this.copies].find((copy) => copy.id === id);
  }

  isQuiet(copy: SimCopy): boolean {
    return copy.isSealed && !this.#containersWith(copy).some(({ isRunning }) => isRunning);
  }

  isFrozen({ mounts }: SimContainer): boolean {
    return mounts.some((one) => one.isWritable && this.#backups?.has(one.copy, "frozen pass"));
  }

  inventory(): VolumeInventory {
    const copies = [...this.copies].map((copy) => {
      const more = { dataPath: "", labels: {}, isEmpty: copy.rows === 0, sinceMs: 0 };
      return describeCopy({ ...copy, ...more }, 4096, []);
    });
    return {
      copies,
      removedCopyIds: [...this.#removedIds],
      freeBytes: this.isFull ? 0 : 1e9,
      address: `${this.name}:2378`,
      missingPrograms: [],
      transfers: this.#transfers?.reports() ?? [],
      backups: this.#backups?.reports() ?? [],
    };
  }

  /** Prepares or starts the task's container if its volumes allow that. */
  advance(task: Task, to: "READY" | "RUNNING"): "done" | "wait" | "refuse" {
    const volumes = namedVolumesOf(task);
    const service = task.serviceAnnotations?.name ?? "";
    const objections = volumes.flatMap(
      ({ name }) =>
        findUseBlocker({
          name,
          service,
          commands: this.ordersOf(name),
          copy: this.#active(name),
        }) ?? [],
    );
    if (objections.some(({ isTransient }) => !isTransient)) return this.#refuse(task);
    if (objections.length > 0) return "wait";
    const container = this.containers.get(task.id);
    if (to === "RUNNING" && container !== undefined) return this.#start(container);
    this.#prepare(task);
    return "done";
  }

  /** The program ends, and its container keeps its mounts. */
  exit(taskId: string): void {
    const container = this.containers.get(taskId);
    if (container) this.containers.set(taskId, { ...container, isRunning: false });
  }

  /** Whether a crashed container may run again, although no leader can confirm that. */
  mayRestart(task: Task): boolean {
    const service = task.serviceAnnotations?.name ?? "";
    return namedVolumesOf(task).every(
      ({ name }) =>
        !findUseBlocker({
          name,
          service,
          commands: this.ordersOf(name) ?? [],
          copy: this.#active(name),
        }),
    );
  }

  restart(task: Task): void {
    this.#start(must(this.containers.get(task.id), "a container"));
  }

  /** Sends the stop signal. The program goes on writing for a while, sometimes for long. */
  stop(taskId: string): void {
    const { timeline, random } = this.#world;
    const container = this.containers.get(taskId);
    if (container === undefined || container.isStopping) return;
    container.isStopping = true;
    const maxMs = !container.isRunning ? 0 : random.float() < 0.1 ? 20_000 : 1_000;
    timeline.plan(maxMs * random.float(), undefined, "exit", () => this.containers.delete(taskId));
  }

  #prepare(task: Task): void {
    const mounts = namedVolumesOf(task).map(({ name, isWritable }) => ({
      copy: this.#active(name) ?? this.#create(name),
      isWritable,
    }));
    this.containers.set(task.id, { task, mounts, isRunning: false, isStopping: false });
  }

  #start(container: SimContainer): "done" | "wait" {
    const written = container.mounts.filter(({ isWritable }) => isWritable);
    const isWaitedFor = ({ mounts, isRunning, isStopping }: SimContainer): boolean =>
      isRunning &&
      isStopping &&
      mounts.some((one) => one.isWritable && written.some(({ copy }) => copy === one.copy));
    if ([...this.containers.values()].some(isWaitedFor) || this.isFrozen(container)) return "wait";
    const { oracle, timeline, random, count } = this.#world;
    oracle.starting(this, container);
    container.isRunning = true;
    const write = (): void => {
      if (this.containers.get(container.task.id) !== container) return;
      const isPaused = this.isFrozen(container) && this.#world.mistake !== "no pause";
      for (const { copy } of isPaused ? [] : written) oracle.write(copy);
      count("write to a volume");
      timeline.plan(800 * random.float(), undefined, "write", write);
    };
    if (written.length > 0) write();
    return "done";
  }

  #refuse({ id }: Task): "wait" | "refuse" {
    const { nowMs } = this.#world.timeline;
    const sinceMs = this.#refusedSinceMs.get(id) ?? nowMs;
    this.#refusedSinceMs.set(id, sinceMs);
    return nowMs - sinceMs < patienceMs ? "wait" : "refuse";
  }

  // One step for each name, so that faults fall between the steps.
  #followOrders(): void {
    for (const name of new Set([...this.copies].map((copy) => copy.name))) {
      const copies = [...this.copies].filter((copy) => copy.name === name);
      const isBusy = (copy: SimCopy): boolean =>
        this.#containersWith(copy).length > 0 ||
        this.#backups?.has(copy, "live pass", "frozen pass") === true;
      const orders = this.ordersOf(name);
      const step = orders && nextCopyStep(orders, copies, isBusy);
      if (step === undefined) continue;
      const { kind, copy } = step;
      copy.isSealed = kind === "seal";
      if (kind === "activate") copy.state = "COPY_ACTIVE";
      if (kind === "set aside") copy.state = "COPY_ASIDE";
      if (kind === "discard") {
        this.copies.delete(copy);
        if (copy.state !== "COPY_INCOMING") this.#removedIds.push(copy.id);
      }
      const peer = orders?.find(({ send }) => send)?.send?.toNodeId ?? "";
      const isTarget = kind === "activate" || kind === "discard";
      this.#world.reached(kind, isTarget ? "" : this.name, isTarget ? this.name : peer);
    }
  }

  #advanceGenerations(): void {
    for (const copy of this.copies) {
      copy.generation ??= 0;
      const hasChanged = copy.rows > copy.generation * rowsPerGeneration;
      if (hasChanged && mayAdvance(this.ordersOf(copy.name), copy)) copy.generation += 1;
    }
  }

  #active(name: string): SimCopy | undefined {
    return [...this.copies].find((copy) => copy.name === name && copy.state === "COPY_ACTIVE");
  }

  #create(name: string): SimCopy {
    this.#made += 1;
    const id = `${this.name}c${this.#made}`;
    const copy: SimCopy = { id, name, state: "COPY_ACTIVE", isSealed: false, rows: 0, origin: "" };
    this.copies.add(copy);
    return copy;
  }

  #containersWith(copy: SimCopy): SimContainer[] {
    const all = [...this.containers.values()];
    return all.filter(({ mounts }) => mounts.some((mount) => mount.copy === copy));
  }
}
