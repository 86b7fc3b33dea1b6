import { must } from "../../../src/base/assert.ts";
import type { Clock } from "../../../src/base/clock.ts";
import type { Random } from "../../../src/base/random.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../src/gen/skep/TaskState.ts";
import type { TaskStatus } from "../../../src/gen/skep/TaskStatus.ts";
import { withRestart } from "../../../src/model/local-restarts.ts";
import { withReason } from "../../../src/model/reasons.ts";
import { atLeast, isTerminal } from "../../../src/model/task-state.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import type { Reporter } from "../../../src/worker/agent/reporter.ts";
import { nextRestartStep } from "../../../src/worker/executor/next-restart-step.ts";
import type { SimVolumeNode } from "../cluster/volume-node.ts";
import type { Timeline } from "../world/sim-timeline.ts";
import { type Ground, nodeIdOf, type Run, tickMs } from "./ground.ts";
import { hasHealthCheck, rejectedName } from "./workloads.ts";

/** How long the program of a job works. */
const jobMs = 60_000;
/** How long a daemon's health checks take to give up a task that hangs. */
const unhealthyMs = 45_000;

interface LocalTask {
  task: Task;
  status: TaskStatus;
  isAssigned: boolean;
  run?: Run;
  /** For how long daemons have seen its health check fail. */
  failingMs?: number;
  /** What a daemon knows since it has seen the run crash. */
  crash?: { readonly seenBy: TaskDaemon; readonly atMs: number; hasLeader: boolean } | undefined;
}

export interface TaskSurroundings {
  readonly ground: Ground;
  readonly timeline: Timeline;
  readonly random: Random;
}

/** What the tasks need of a running daemon. */
export interface TaskDaemon {
  readonly clock: Clock;
  readonly reporter: Reporter;
}

/** A model of a host's executor. Its records and containers outlast the daemon, which only `step` needs. */
export class HostTasks {
  readonly #host: string;
  readonly #world: TaskSurroundings;
  readonly #volumes: SimVolumeNode | undefined;
  readonly #tasks = new Map<string, LocalTask>();
  readonly #sandboxes: Set<string>;

  constructor(host: string, world: TaskSurroundings, volumes: SimVolumeNode | undefined) {
    this.#host = host;
    this.#world = world;
    this.#volumes = volumes;
    // A clone has the task ids of its original, and nobody sends it requests.
    this.#sandboxes = nodeIdOf(host) === host ? world.ground.sandboxes : new Set();
  }

  /** Takes on the records of another machine, and with `isRunning` its containers too. */
  copyFrom(other: HostTasks, isRunning: boolean): void {
    for (const [id, { task, status, isAssigned, run }] of other.#tasks) {
      const local: LocalTask = { task, status, isAssigned };
      this.#tasks.set(id, local);
      if (run && !run.end && isRunning) this.#start(local);
      else if (run) local.run = { ...run, host: this.#host, end: run.end ?? "lost power" };
    }
  }

  /** Brings back the sandboxes of the running containers, after a copy has had this machine's place. */
  resume(): void {
    for (const [id, { run }] of this.#tasks) if (run && !run.end) this.#sandboxes.add(id);
  }

  losePower(): void {
    for (const { run } of this.#tasks.values()) if (run) this.end(run, "lost power");
  }

  /** What a new session begins with. */
  statuses(): [string, TaskStatus][] {
    return [...this.#tasks]
      .filter(([, { status, run }]) => status.state !== "RUNNING" || !run?.end)
      .map(([id, { status }]) => [id, status]);
  }

  checkForAdoption({ id, spec, unreachable }: Task): boolean {
    if (!hasHealthCheck(spec) && !unreachable?.isReplaced) return true;
    const run = this.#tasks.get(id)?.run;
    return run !== undefined && !run.end && !run.hungAtMs;
  }

  downTasks(): Set<string> {
    return new Set([...this.#tasks].filter(([, { run }]) => run?.end).map(([id]) => id));
  }

  assign(tasks: ReadonlyMap<string, Task>): void {
    for (const [id, local] of this.#tasks) local.isAssigned &&= tasks.has(id);
    for (const [id, task] of tasks) {
      const local = this.#tasks.get(id);
      if (local === undefined)
        this.#tasks.set(id, { task, status: must(task.status, "a status"), isAssigned: true });
      // As on a real node, a stop cannot be taken back.
      else if (atLeast(task.desiredState, local.task.desiredState)) local.task = task;
    }
  }

  end(run: Run, how: NonNullable<Run["end"]>): void {
    if (how === "lost power") this.#sandboxes.delete(run.task.id);
    if (run.end) return;
    this.#volumes?.exit(run.task.id);
    this.#world.ground.end(run, how);
  }

  /** Stops what the leader has not stopped before the host's shutdown. */
  stopAll(): void {
    for (const local of this.#tasks.values()) {
      local.task = { ...local.task, desiredState: "SHUTDOWN" };
      if (local.run) this.end(local.run, "stopped");
    }
  }

  step(daemon: TaskDaemon): void {
    for (const [id, local] of this.#tasks) {
      if (isTerminal(local.status.state)) {
        if (!local.isAssigned || !local.task.forwarding) this.#sandboxes.delete(id);
        if (!local.isAssigned) this.#tasks.delete(id);
        continue;
      }
      const state = this.#advance(local, daemon);
      if (state !== undefined) this.#setState(local, state, daemon);
    }
  }

  #setState(local: LocalTask, state: TaskState, { clock, reporter }: TaskDaemon): void {
    const { task, status, run } = local;
    if (isTerminal(state)) {
      this.#volumes?.containers.delete(task.id);
      if (!task.forwarding) this.#sandboxes.delete(task.id);
    }
    const timestamp = toTimestamp(clock.now());
    const runningAt = status.runningAt ?? (state === "RUNNING" ? timestamp : null);
    const err = state === "FAILED" ? (run?.end ?? "gone") : "";
    const reason = err === "lost power" ? ({ kind: "host-restarted" } as const) : undefined;
    local.status = withReason({ ...status, state, timestamp, runningAt, message: "", err }, reason);
    reporter.report(task.id, local.status, task);
  }

  /** Returns the task's new state, if it has one. */
  #advance(local: LocalTask, daemon: TaskDaemon): TaskState | undefined {
    const { task, status, run, isAssigned } = local;
    if (run?.end === "completed") return "COMPLETE";
    if (!isAssigned || atLeast(task.desiredState, "SHUTDOWN")) {
      if (run) this.end(run, "stopped");
      return "SHUTDOWN";
    }
    if (run?.hungAtMs && hasHealthCheck(task.spec)) this.#failHealthCheck(local, run);
    if (run?.end === "crashed") return this.#afterCrash(local, daemon);
    if (run) return run.end && "FAILED";
    return atLeast(status.state, "STARTING") ? "FAILED" : this.#prepareOrStart(local);
  }

  #failHealthCheck(local: LocalTask, run: Run): void {
    local.failingMs = (local.failingMs ?? 0) + tickMs;
    if (local.failingMs >= unhealthyMs) this.end(run, "crashed");
  }

  #prepareOrStart(local: LocalTask): TaskState | undefined {
    const { task, status } = local;
    const next = status.state === "READY" ? "RUNNING" : "READY";
    // Chance makes some starts slow, so that faults fall into them.
    if (!atLeast(task.desiredState, next) || this.#world.random.float() < 0.5) return undefined;
    if (task.serviceAnnotations?.name === rejectedName) return "REJECTED";
    const outcome = this.#volumes?.advance(task, next) ?? "done";
    if (outcome !== "done") return outcome === "refuse" ? "REJECTED" : undefined;
    if (next === "RUNNING") this.#start(local);
    return next;
  }

  #afterCrash(local: LocalTask, daemon: TaskDaemon): TaskState | undefined {
    const { task, status } = local;
    const nowMs = daemon.clock.now();
    if (local.crash?.seenBy !== daemon) {
      const crash = { seenBy: daemon, atMs: nowMs, hasLeader: false };
      local.crash = crash;
      void daemon.reporter
        .pingLeader()(600_000, new AbortController().signal)
        .then((isAnswered) => {
          crash.hasLeader = isAnswered;
        });
      return undefined;
    }
    const { kind } = nextRestartStep({
      task,
      status,
      hasFailed: true,
      endedAtMs: local.crash.atMs,
      nowMs,
      noLeaderMs: daemon.reporter.noLeaderMs(),
      canRunAgain: this.#sandboxes.has(task.id) && (this.#volumes?.mayRestart(task) ?? true),
    });
    if (kind === "report" || local.crash.hasLeader) return "FAILED";
    if (kind === "wait") return status.state === "STARTING" ? undefined : "STARTING";
    local.crash = undefined;
    local.status = withRestart(status, nowMs, 1);
    this.#volumes?.restart(task);
    this.#start(local);
    return "RUNNING";
  }

  #start(local: LocalTask): void {
    const { ground, timeline } = this.#world;
    const run = ground.begin(local.task, this.#host);
    local.run = run;
    this.#sandboxes.add(run.task.id);
    if (run.task.jobIteration)
      timeline.plan(jobMs, undefined, "job done", () => this.end(run, "completed"));
  }
}
