import { isDeepStrictEqual } from "node:util";
import { type Clock, sleep } from "../../../src/base/clock.ts";
import type { Random } from "../../../src/base/random.ts";
import { randomInteger } from "../../../src/base/random.ts";
import type { AssignmentsMessageInput } from "../../../src/gen/skep/AssignmentsMessage.ts";
import type { NodeDescription } from "../../../src/gen/skep/NodeDescription.ts";
import type { SessionMessageInput } from "../../../src/gen/skep/SessionMessage.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import type { Dispatcher } from "../../../src/manager/dispatcher/dispatcher.ts";
import { featureNames } from "../../../src/model/features/features.ts";
import { isTerminal, taskStateOrder } from "../../../src/model/task-state.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { HostClock } from "../world/sim-clock.ts";
import type { SimNetwork } from "../world/sim-network.ts";
import type { SimProcess, Timeline } from "../world/sim-timeline.ts";
import type { SimManager } from "./manager.ts";
import { programOf, visitsOf } from "./programs.ts";
import { callMs, SimStreams } from "./streams.ts";
import type { SimVolumeNode } from "./volume-node.ts";

export interface AgentSurroundings {
  readonly timeline: Timeline;
  readonly network: SimNetwork;
  readonly random: Random;
  readonly managers: ReadonlyMap<number, SimManager>;
  count(event: string): void;
}

interface LocalTask {
  task: Task;
  state: TaskState;
  message: string;
  isTold: boolean;
  /** When it got its state, by the timeline. */
  sinceMs: number;
}

interface Session {
  readonly manager: SimManager;
  readonly process: SimProcess;
  readonly id: string;
  readonly dispatcher: Dispatcher;
  readonly over: AbortController;
  /** The last description that the leader has got. */
  described: NodeDescription | null;
}

/** A simulated worker. It keeps a session with the leader, runs tasks that only take time, and reports their status. */
export class SimAgent {
  readonly name: string;
  readonly clock: HostClock;
  readonly #world: AgentSurroundings;
  readonly #volumes: SimVolumeNode | undefined;
  readonly #description: NodeDescription | null;
  readonly #tasks = new Map<string, LocalTask>();
  #process: SimProcess | undefined;
  #session: Session | undefined;
  #visitedMs = 0;
  readonly #streams: SimStreams;

  constructor(name: string, world: AgentSurroundings, volumes?: SimVolumeNode) {
    this.#volumes = volumes;
    this.#description = workerNode(name).description;
    this.name = name;
    this.#world = world;
    this.#streams = new SimStreams(world);
    this.clock = new HostClock(world.timeline);
  }

  get process(): SimProcess | undefined {
    return this.#process;
  }

  /** Describes the worker for a failure report. */
  describe(): string {
    const tasks = [...this.#tasks.values()].map(
      ({ task, state, isTold }) => `${task.id}:${state}>${task.desiredState}${isTold ? "" : "!"}`,
    );
    const session = this.#session === undefined ? "no session" : `at ${this.#session.manager.name}`;
    return `${this.name} ${session} ${tasks.join(" ")}`;
  }

  start(): void {
    if (this.#process !== undefined) return;
    const process = { name: this.name, isAlive: true, pausedUntilMs: 0 };
    this.#process = process;
    const clock = this.clock.of(process);
    this.#volumes?.daemonStarted(clock);
    for (const local of this.#tasks.values()) this.#tend(local, clock);
    void this.#run(process, clock);
  }

  /** Kills the daemon. With `power`, the host crashes with all its tasks. */
  crash(power = true): void {
    if (this.#process === undefined) return;
    this.#process.isAlive = false;
    this.#process = undefined;
    this.#session = undefined;
    this.#volumes?.daemonEnded(power);
    if (!power) return;
    for (const local of this.#tasks.values()) {
      local.isTold = false;
      if (!isTerminal(local.state)) this.#to(local, "FAILED", "the host went down");
    }
  }

  sweep(): void {
    this.#streams.sweep();
  }

  runningTasks(): Task[] {
    return this.#running().map(({ task }) => task);
  }

  /** Fails one of the running tasks. */
  failTask(pick: number): void {
    const running = this.#running();
    const victim = running[pick % Math.max(1, running.length)];
    if (victim !== undefined) this.#to(victim, "FAILED", "the program died");
  }

  #running(): LocalTask[] {
    return [...this.#tasks.values()].filter(({ state }) => state === "RUNNING");
  }

  async #run(process: SimProcess, clock: Clock): Promise<void> {
    for (;;) {
      try {
        await this.#serve(process, clock);
      } catch {
        // The session has ended, so look for the leader again.
      }
      await sleep(clock, randomInteger(this.#world.random, 100, 700));
    }
  }

  async #serve(process: SimProcess, clock: Clock): Promise<void> {
    const session = await this.#open(process);
    this.#session = session;
    this.#world.count("session opened");
    for (const local of this.#tasks.values()) local.isTold = false;
    this.#streams.open<AssignmentsMessageInput>(
      process,
      session.process,
      session.over,
      (write, signal) =>
        session.dispatcher.assignments(this.name, { sessionId: session.id }, write, signal),
      (message) => this.#take(message, session, clock),
    );
    try {
      while (!session.over.signal.aborted) {
        await this.#report(process, session, clock);
        const beat = await this.#world.network.call(process, session.process, callMs, async () =>
          session.dispatcher.heartbeat(this.name, session.id),
        );
        const untilMs = clock.monotonic() + Math.min(beat, 2_000);
        while (clock.monotonic() < untilMs && !session.over.signal.aborted) {
          await sleep(clock, 200);
          await this.#report(process, session, clock);
        }
      }
    } finally {
      session.over.abort();
      if (this.#session === session) this.#session = undefined;
    }
  }

  async #open(process: SimProcess): Promise<Session> {
    const up = [...this.#world.managers.values()].filter(({ isUp }) => isUp);
    const manager = up[Math.floor(this.#world.random.float() * up.length)];
    const target = manager?.process;
    if (manager === undefined || target === undefined) throw new Error("no manager");
    const dispatcher = await this.#world.network.call(process, target, callMs, async () => {
      const found = manager.leadership?.dispatcher;
      if (found === undefined) throw new Error("not the leader");
      return found;
    });
    const over = new AbortController();
    const description = this.#describeNode();
    const id = await new Promise<string>((resolve, reject) => {
      this.#streams.open<SessionMessageInput>(
        process,
        target,
        over,
        (write, signal) =>
          dispatcher.session(this.name, { description, address: this.name }, write, signal),
        ({ sessionId }) => resolve(sessionId ?? ""),
      );
      over.signal.addEventListener("abort", () => reject(new Error("refused")));
      this.#world.timeline.plan(callMs, process, "session timed out", () =>
        reject(new Error("no session")),
      );
    });
    return { manager, process: target, id, dispatcher, over, described: description };
  }

  #describeNode(): NodeDescription | null {
    const volumes = this.#volumes?.inventory();
    const description = this.#description;
    return description && volumes ? { ...description, volumes } : description;
  }

  #take(message: AssignmentsMessageInput, session: Session, clock: Clock): void {
    const kept = new Set<string>();
    const orders = new Map<string, VolumeOrder | undefined>();
    for (const { action, assignment } of message.changes ?? []) {
      const order = assignment?.volume as VolumeOrder | null | undefined;
      if (order) orders.set(order.id, action === "ASSIGNMENT_REMOVE" ? undefined : order);
      const task = assignment?.task;
      if (task === undefined || task === null) continue;
      const id = task.id ?? "";
      if (action === "ASSIGNMENT_REMOVE") {
        this.#withdraw(id);
        continue;
      }
      kept.add(id);
      this.#assign(task as Task, clock);
    }
    if (message.type === "COMPLETE_SET") {
      for (const id of this.#tasks.keys()) if (!kept.has(id)) this.#withdraw(id);
    }
    this.#volumes?.takeOrders(message.type === "COMPLETE_SET", orders);
    const process = this.#process;
    if (process === undefined) return;
    this.#world.network.carry(process.name, session.process, "acknowledge", () => {
      try {
        session.dispatcher.acknowledge(this.name, session.id, message.resultsIn ?? "");
      } catch {
        // The manager has ended the session.
      }
    });
  }

  #withdraw(taskId: string): void {
    this.#tasks.delete(taskId);
    this.#volumes?.stop(taskId);
  }

  #assign(task: Task, clock: Clock): void {
    const known = this.#tasks.get(task.id);
    if (known !== undefined) {
      // As on a real node, a stop that a new leader holds back again goes on.
      const isLower = taskStateOrder(task.desiredState) < taskStateOrder(known.task.desiredState);
      known.task = isLower ? { ...task, desiredState: known.task.desiredState } : task;
      this.#tend(known, clock);
      return;
    }
    const said = task.status?.state ?? "ASSIGNED";
    const local: LocalTask = { task, state: said, message: "", isTold: true, sinceMs: 0 };
    this.#tasks.set(task.id, local);
    // The task ran here before the host crashed.
    if (taskStateOrder(said) > taskStateOrder("ASSIGNED") && !isTerminal(said)) {
      this.#to(local, "FAILED", "lost with the host");
    }
    this.#tend(local, clock);
  }

  /** Schedules the task's next state. */
  #tend(local: LocalTask, clock: Clock): void {
    if (isTerminal(local.state)) return;
    const { desiredState, spec } = local.task;
    const image = spec?.container?.image ?? "";
    const { failsStartMs, fault, afterMs = 0 } = programOf(image);
    if (taskStateOrder(desiredState) > taskStateOrder("COMPLETE")) {
      this.#volumes?.stop(local.task.id);
      this.#later(local, clock, 300, "SHUTDOWN");
    } else if (local.state === "ASSIGNED") {
      this.#later(local, clock, 200, image.startsWith("refused") ? "REJECTED" : "READY");
    } else if (local.state === "READY") {
      if (taskStateOrder(desiredState) < taskStateOrder("RUNNING")) return;
      this.#later(local, clock, failsStartMs ?? 300, failsStartMs ? "FAILED" : "RUNNING");
    } else if (local.state === "RUNNING" && desiredState === "COMPLETE") {
      this.#later(local, clock, 1_000, "COMPLETE");
    } else if (fault === "crashes" || fault === "exits") {
      this.#later(local, clock, afterMs, fault === "exits" ? "COMPLETE" : "FAILED", afterMs);
    }
  }

  #later(local: LocalTask, clock: Clock, maxMs: number, to: TaskState, minMs = 10): void {
    const from = local.state;
    const { desiredState } = local.task;
    clock.setTimer(randomInteger(this.#world.random, minMs, maxMs), () => {
      const isStill = this.#tasks.get(local.task.id) === local && local.state === from;
      if (!isStill || local.task.desiredState !== desiredState) return;
      const outcome = this.#withVolumes(local.task, to);
      const hasFailed = to === "FAILED" || to === "REJECTED";
      if (outcome === "done") this.#to(local, to, hasFailed ? `exit of ${this.name}` : "");
      if (outcome === "refuse") this.#to(local, "REJECTED", "its volume is not here");
      this.#tend(local, clock);
    });
  }

  #withVolumes(task: Task, to: TaskState): "done" | "wait" | "refuse" {
    if (this.#volumes === undefined) return "done";
    if (to === "READY" || to === "RUNNING") return this.#volumes.advance(task, to);
    return to === "SHUTDOWN" && this.#volumes.containers.has(task.id) ? "wait" : "done";
  }

  #to(local: LocalTask, state: TaskState, message: string): void {
    local.state = state;
    local.sinceMs = this.#world.timeline.nowMs;
    local.message = message;
    local.isTold = false;
    if (isTerminal(state)) this.#volumes?.containers.delete(local.task.id);
  }

  async #report(process: SimProcess, session: Session, clock: Clock): Promise<void> {
    this.#reportVisits(session);
    // States and descriptions go separate ways, so either may be the first.
    const describesFirst = this.#volumes !== undefined && this.#world.random.float() < 0.5;
    if (describesFirst) await this.#reportDescription(process, session);
    await this.#reportStates(process, session, clock);
    if (this.#volumes !== undefined) await this.#reportDescription(process, session);
  }

  #reportVisits({ process, dispatcher, manager: { store } }: Session): void {
    const { timeline, network } = this.#world;
    if (store === undefined || timeline.nowMs < this.#visitedMs + 1_000) return;
    this.#visitedMs = timeline.nowMs;
    const report = visitsOf(this.#running(), store.view(), timeline.nowMs);
    if (report.tasks.length + report.waits.length === 0) return;
    network.carry(this.name, process, "traffic", () =>
      dispatcher.report(this.name, { orderId: "", isAtWork: false, traffic: report }),
    );
  }

  async #reportDescription(process: SimProcess, session: Session): Promise<void> {
    const description = this.#describeNode();
    if (isDeepStrictEqual(description, session.described)) return;
    await this.#world.network.call(process, session.process, callMs, () =>
      session.dispatcher.updateDescription(this.name, session.id, description),
    );
    session.described = description;
  }

  async #reportStates(process: SimProcess, session: Session, clock: Clock): Promise<void> {
    const news = [...this.#tasks.values()].filter(
      ({ isTold, state }) => !isTold && state !== "ASSIGNED",
    );
    if (news.length === 0) return;
    const now = toTimestamp(clock.now());
    const updates = news.map(({ task, state, message }) => ({
      taskId: task.id,
      status: { ...(task.status as TaskStatus), state, message, err: message, timestamp: now },
    }));
    const said = news.map(({ state }) => state);
    await this.#world.network.call(process, session.process, callMs, () =>
      session.dispatcher.updateTaskStatus(this.name, session.id, updates),
    );
    this.#world.count("task status reported");
    for (const [at, local] of news.entries()) if (local.state === said[at]) local.isTold = true;
  }
}

/** Builds the node object of a worker. */
export function workerNode(id: string): ReturnType<typeof aNode> {
  return aNode({
    id,
    description: {
      hostname: id,
      platform: { architecture: "x86_64", os: "linux" },
      resources: { nanoCpus: 8e9, memoryBytes: 16 * 2 ** 30 },
      engine: { engineVersion: "test" },
      dataPathAddress: "10.77.0.1",
      features: [...featureNames],
    },
    status: { state: "UNKNOWN" },
  });
}
