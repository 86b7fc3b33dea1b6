import { once } from "node:events";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { isTerminal, taskStateOrder } from "../../../src/model/task-state.ts";
import { namedVolumesOf } from "../../../src/model/volumes/task-volumes.ts";
import type { NodeLeases } from "../../../src/platform/backups/worker/leases/node-leases.ts";
import { nextCopyStep } from "../../../src/platform/storage/worker/commands/next-copy-step.ts";
import { findUseBlocker } from "../../../src/platform/storage/worker/commands/use-blocker.ts";
import type { Copy, LocalTask, Server } from "./copies.ts";
import type { Machine } from "./machine.ts";
import type { World } from "./world.ts";

/** A database that ignores the stop signal is killed after its grace period, which is longer than a lease's. */
const stopGraceMs = 30_000;

/** The executor and the volume agent of one run of a daemon. The product's functions decide what may start. */
export class Tasks {
  /** Undefined until the assignments are complete. */
  commands: readonly VolumeOrder[] | undefined;
  readonly #host: Machine;
  readonly #world: World;
  readonly #leases: Pick<NodeLeases, "isValid">;

  constructor(host: Machine, world: World, leases: Pick<NodeLeases, "isValid">) {
    this.#host = host;
    this.#world = world;
    this.#leases = leases;
  }

  activeCopy(name: string): Copy | undefined {
    return [...this.#host.copies].find((it) => it.name === name && it.state === "COPY_ACTIVE");
  }

  /** Takes one step for each task and volume, so that faults fall between the steps. */
  step(hasSession: boolean): void {
    const { tasks, copies } = this.#host;
    for (const local of tasks.values()) {
      if (!isTerminal(local.state)) local.state = this.#nextState(local, hasSession);
      else if (local.isWithdrawn) tasks.delete(local.task.id);
    }
    for (const name of new Set([...copies].map((copy) => copy.name))) this.#stepCopies(name);
  }

  fence(name: string, step: "stop" | "kill"): void {
    const [host, world] = [this.#host, this.#world];
    if (world.mistake === "no fencing") return;
    for (const local of host.tasks.values()) {
      const { server } = local;
      if (!server || !host.servers.has(server) || !server.copies.some((it) => it.name === name))
        continue;
      if (!local.isFenced) world.note("fenced", host);
      local.isFenced = true;
      this.#stop(server);
      if (step === "stop") continue;
      world.note("killed by the fence", host);
      host.servers.delete(server);
    }
  }

  async pause(leases: readonly { readonly name: string }[], signal: AbortSignal): Promise<void> {
    const servers = [...this.#host.servers].filter(({ copies }) =>
      copies.some((copy) => leases.some(({ name }) => name === copy.name)),
    );
    for (const server of servers) server.pausedBy = signal;
    this.#world.note("server paused", this.#host);
    await once(signal, "abort");
    for (const server of servers) if (server.pausedBy === signal) server.pausedBy = undefined;
  }

  #nextState(local: LocalTask, hasSession: boolean): TaskState {
    const { task, state, server } = local;
    const isRunning = server !== undefined && this.#host.servers.has(server);
    const desired = taskStateOrder(task.desiredState);
    if (local.isFenced || local.isWithdrawn || desired > taskStateOrder("RUNNING")) {
      if (isRunning) this.#stop(server);
      return isRunning ? state : "SHUTDOWN";
    }
    if (state === "RUNNING") {
      if (isRunning) return state;
      // Without a leader, a node restarts a container that has exited, though not after a reboot.
      if (hasSession || local.boot !== this.#host.boot || this.#isBlocked(task, []))
        return "FAILED";
      this.#world.count("restart without a leader");
      return this.#start(local);
    }
    if (this.#isBlocked(task, undefined)) return state;
    if (state !== "READY") return "READY";
    const isInUse = [...this.#host.servers].some(
      ({ service, copies }) => copies.length > 0 && service === task.serviceAnnotations?.name,
    );
    return desired === taskStateOrder("RUNNING") && !isInUse ? this.#start(local) : state;
  }

  #isBlocked(task: Task, otherwise: readonly VolumeOrder[] | undefined): boolean {
    const service = task.serviceAnnotations?.name ?? "";
    return namedVolumesOf(task).some(({ name }) => {
      const commands = this.commands?.filter((it) => it.name === name) ?? otherwise;
      const copy = this.activeCopy(name);
      const isLeaseValid = this.#leases.isValid(copy?.id);
      return findUseBlocker({ name, service, commands, copy, isLeaseValid });
    });
  }

  #start(local: LocalTask): TaskState {
    const host = this.#host;
    const copies = namedVolumesOf(local.task).map(({ name }): Copy => {
      const empty = { isSealed: false, writtenMs: 0, servedMs: 0 };
      const id = `${host.name}-${name}-${this.#world.timeline.steps}`;
      return this.activeCopy(name) ?? { id, name, state: "COPY_ACTIVE", ...empty };
    });
    for (const copy of copies) host.copies.add(copy);
    const service = local.task.serviceAnnotations?.name ?? "";
    local.server = { service, copies };
    local.boot = host.boot;
    host.servers.add(local.server);
    this.#world.note("server started", host, service);
    return "RUNNING";
  }

  #stop(server: Server): void {
    const world = this.#world;
    server.exitAtMs ??= world.nowMs + (world.chance(0.4) ? stopGraceMs : world.between(0, 3_000));
  }

  #stepCopies(name: string): void {
    const host = this.#host;
    const commands = this.commands?.filter((command) => command.name === name);
    const copies = [...host.copies].filter((copy) => copy.name === name);
    const isBusy = (copy: Copy) => [...host.servers].some((server) => server.copies.includes(copy));
    const step = commands && nextCopyStep(commands, copies, isBusy);
    if (step === undefined) return;
    const { kind, copy } = step;
    copy.isSealed = kind === "seal";
    if (kind === "activate") copy.state = "COPY_ACTIVE";
    if (kind === "set aside") copy.state = "COPY_ASIDE";
    if (
      kind === "discard" ||
      (kind === "set aside" && this.#world.mistake === "old copy deleted")
    ) {
      host.copies.delete(copy);
      if (copy.state !== "COPY_INCOMING") host.removedCopyIds.push(copy.id);
    }
    this.#world.note(`copy: ${kind}`, host, name);
  }
}
