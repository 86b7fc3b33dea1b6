import { nodeFaultMessage } from "../../api/syntax/node-fault-message.ts";
import type { TaskReasonFacts } from "../../api/syntax/reasons/kinds.ts";
import { retry } from "../../base/async/retry.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { defined } from "../../base/defined.ts";
import { errorMessage, isClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskState } from "../../gen/skep/TaskState.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import { isRestarting, withLocalRestarts, withRestart } from "../../model/local-restarts.ts";
import { killsOf, repeatedKills, withKills } from "../../model/memory-kills.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { reasonOf, withReason } from "../../model/reasons.ts";
import { isTerminal, taskStateOrder } from "../../model/task-state.ts";
import { toTimestamp } from "../../model/time.ts";
import { journalText } from "./journal-text.ts";
import { nextTaskStep, type TaskStep } from "./next-task-step.ts";
import { settleDoubt } from "./resume-task.ts";
import type { RunningTask, TaskController, TaskExit, TaskSupervisor } from "./task-controller.ts";

const retryMs = 1_000;

export interface TaskRunnerDeps {
  readonly controller: TaskController;
  /** Without it, no container is restarted in place. */
  readonly supervisor?: TaskSupervisor;
  readonly clock: Clock;
  readonly log: Logger;
  /** How many processes of the task the kernel has killed for memory. */
  readonly killsOf?: (taskId: string) => number;
  /** Returns the text for an error that is this node's fault, and undefined for others. */
  readonly explainFault?: (error: unknown) => Promise<string | undefined>;
  /** Called after such a fault. Resolves with whether it has freed disk space for another try. */
  readonly makeRoom?: (task: Task, signal: AbortSignal) => Promise<boolean>;
  /** Called for each new status, in order. */
  readonly onStatus: (taskId: string, status: TaskStatus) => void;
}

/** Each report is a write to Raft, so a task that has had so many kills for memory pauses between them. */
const manyKills = { count: 20, pauseMs: 60_000 };

/** Brings one task to its desired state, step by step. */
export class TaskRunner implements RunningTask {
  readonly #deps: TaskRunnerDeps;
  #task: Task;
  #status: TaskStatus;
  #isInDoubt: boolean;
  #step = new AbortController();
  #wake: () => void = () => {};
  #removed = false;
  #isRestarted = false;
  #stopped = false;
  #killsDueAtMs = 0;
  #done: Promise<void> = Promise.resolve();

  /** For `isInDoubt`, see `Resumption`. */
  constructor(task: Task, status: TaskStatus, deps: TaskRunnerDeps, isInDoubt = false) {
    this.#isInDoubt = isInDoubt;
    this.#task = task;
    this.#status = status;
    this.#deps = deps;
  }

  get task(): Task {
    return this.#task;
  }

  get status(): TaskStatus {
    return this.#status;
  }

  /** Whether the task has not ended yet, and must. */
  get isStopping(): boolean {
    return this.#nextStep().kind === "shutdown";
  }

  start(): void {
    this.#done = this.#run();
  }

  /** Applies a new assignment of the same task. The current step is only interrupted if another one is now needed. */
  update(task: Task): void {
    const before = this.#nextStep();
    // The desired state never goes back. A new leader may send a lower one, because it delays stops that the previous
    // leader had sent.
    const { desiredState } = this.#task;
    const isLower = taskStateOrder(task.desiredState) < taskStateOrder(desiredState);
    this.#task = isLower ? { ...task, desiredState } : task;
    if (this.#isInDoubt && !isTerminal(this.#status.state)) {
      const settled = settleDoubt(this.#task, this.#status);
      [this.#task, this.#status, this.#isInDoubt] = [settled.task, settled.status, false];
    }
    if (this.#nextStep().kind !== before.kind) this.#interrupt();
  }

  /** Shows in the status what the current step waits for; "" when that is over. */
  waitsFor(note: string, reason?: TaskReasonFacts): void {
    const { state, message } = this.#status;
    if (state !== "PREPARING" && state !== "STARTING") return;
    if (isRestarting(this.#status)) return;
    this.#setStatus(state, message, note, {
      reason: reason ?? (note === "" ? undefined : { kind: "node-wait" }),
    });
  }

  /** Repeats the status if the task has survived further kills for memory. Each new status has them anyway. */
  reportKills(): void {
    const { state } = this.#status;
    // The leader takes each change of a starting task for progress, so these reports must end.
    const isWanted = state === "RUNNING" || (state === "STARTING" && killsOf(this) < repeatedKills);
    if (!isWanted || this.#kills() === killsOf(this)) return;
    const nowMs = this.#deps.clock.monotonic();
    if (nowMs < this.#killsDueAtMs) return;
    this.#status = withKills(this.#status, this.#kills());
    if (killsOf(this) >= manyKills.count) this.#killsDueAtMs = nowMs + manyKills.pauseMs;
    this.#deps.onStatus(this.#task.id, this.#status);
  }

  /** Makes the coming exit of the container count as a request for a new task, and not as a failure or a result. */
  expectRestart(): void {
    this.#isRestarted = true;
  }

  markDown(error: string): void {
    if (isRestarting(this.#status) && this.#status.err === error) return;
    this.#setStatus("STARTING", "restarting", error);
  }

  countRestart({ exitCode }: TaskExit): void {
    this.#isRestarted = false;
    this.#status = withRestart(this.#status, this.#deps.clock.now(), exitCode);
    this.#setStatus("STARTING", "restarting");
  }

  markUp(): void {
    this.#setStatus("RUNNING", "restarted by its node");
  }

  /** Stops the task and removes everything that belongs to it. */
  async remove(): Promise<void> {
    this.#removed = true;
    this.#interrupt();
    await this.#done;
  }

  /** Stops the runner. The container keeps running. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#interrupt();
    await this.#done;
  }

  #kills(): number {
    return Math.max(killsOf(this), this.#deps.killsOf?.(this.#task.id) ?? 0);
  }

  #nextStep(): TaskStep {
    const desired: TaskState = this.#removed ? "REMOVE" : this.#task.desiredState;
    const step = nextTaskStep(desired, isRestarting(this.#status) ? "RUNNING" : this.#status.state);
    return this.#isInDoubt && step.kind !== "shutdown" ? { kind: "idle" } : step;
  }

  #interrupt(): void {
    this.#step.abort();
    this.#wake();
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      this.#step = new AbortController();
      const signal = this.#step.signal;
      const step = this.#nextStep();
      if (step.kind === "idle") {
        if (this.#removed) break;
        await this.#untilInterrupted(signal);
        continue;
      }
      try {
        await this.#runStep(step, signal);
      } catch (error) {
        if (signal.aborted) continue;
        await this.#handleError(error, signal);
      }
    }
    if (this.#removed) await this.#cleanUp();
  }

  async #runStep(step: TaskStep, signal: AbortSignal): Promise<void> {
    const { controller, supervisor } = this.#deps;
    switch (step.kind) {
      case "enter":
        this.#setStatus(step.state, step.message);
        return;
      case "prepare":
        await controller.prepare(this.#task, signal);
        signal.throwIfAborted();
        this.#setStatus("READY", "prepared");
        return;
      case "start":
        await controller.start(this.#task, signal);
        signal.throwIfAborted();
        this.#setStatus("RUNNING", "started");
        return;
      case "wait": {
        const exit =
          supervisor && !isAttachment(this.#task)
            ? await supervisor.supervise(this, signal)
            : await controller.wait(this.#task, signal);
        if (exit.error === "") this.#setStatus("COMPLETE", "finished", "", exit);
        else this.#setStatus("FAILED", "started", exit.error, exit);
        return;
      }
      case "shutdown": {
        if (this.#status.state === "RUNNING") await controller.drain?.(this.#task, signal);
        const exit = await controller.shutdown(this.#task);
        this.#setStatus("SHUTDOWN", "shutdown", "", exit);
        return;
      }
      case "idle":
        return;
    }
  }

  async #handleError(error: unknown, signal: AbortSignal): Promise<void> {
    const message = errorMessage(error);
    const state = this.#status.state;
    this.#deps.log.warn(
      { taskId: this.#task.id, state, err: journalText(this.#task, message) },
      "a task's step failed",
    );
    const stopping = nextTaskStep(this.#task.desiredState, state).kind === "shutdown";
    if (isClusterError(error, "UNAVAILABLE", "ABORTED") || stopping || this.#removed) {
      await sleep(this.#deps.clock, retryMs, signal).catch(() => {});
      return;
    }
    const early = state === "ACCEPTED" || state === "PREPARING" || state === "READY";
    const fault = early ? await this.#deps.explainFault?.(error) : undefined;
    if (fault !== undefined) {
      const hasRoom = await this.#deps.makeRoom?.(this.#task, signal).catch(() => false);
      if (hasRoom || signal.aborted) return;
    }
    if (!(await this.#stopFailed(signal))) return;
    if (fault !== undefined)
      this.#setStatus("REJECTED", nodeFaultMessage, fault, { reason: { kind: "node-fault" } });
    else if (isClusterError(error) && error.details["reason"] === "host-restarted")
      this.#setStatus("FAILED", this.#status.message, message, {
        reason: { kind: "host-restarted" },
      });
    else this.#setStatus(early ? "REJECTED" : "FAILED", early ? "preparing" : "starting", message);
  }

  /**
   * Stops the container of a failed task, and retries until that succeeds: once the task is reported as failed, its
   * ports go to the next task, and nobody would stop the container any more. Returns false when the step was
   * interrupted.
   */
  async #stopFailed(signal: AbortSignal): Promise<boolean> {
    const { controller, clock, log } = this.#deps;
    const onRetry = (error: unknown) => {
      const err = errorMessage(error);
      log.warn({ taskId: this.#task.id, err }, "could not stop a failed task; will retry");
    };
    const stop = () => controller.shutdown(this.#task).then(() => true);
    return await retry(stop, { clock, pauseMs: retryMs, signal, onRetry }).catch(() => false);
  }

  async #cleanUp(): Promise<void> {
    const { controller, clock, log } = this.#deps;
    const when = (error: unknown): boolean => {
      const fields = { taskId: this.#task.id, err: errorMessage(error) };
      log.warn(fields, "could not remove a task; will retry");
      return !this.#stopped;
    };
    await retry(() => controller.remove(this.#task), { when, clock, pauseMs: retryMs }).catch(
      () => {},
    );
  }

  #untilInterrupted(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (signal.aborted) resolve();
      else this.#wake = resolve;
    });
  }

  #setStatus(
    state: TaskState,
    message: string,
    err = "",
    { exitCode, reason }: { exitCode?: number; reason?: TaskReasonFacts | undefined } = {},
  ): void {
    if (this.#isRestarted && (state === "COMPLETE" || state === "FAILED")) {
      const exit = { ...defined({ exitCode }), reason: { kind: "restarted" } } as const;
      this.#setStatus("SHUTDOWN", "restarted", "", exit);
      return;
    }
    const container = this.#deps.controller.containerStatus(this.#task);
    const timestamp = toTimestamp(this.#deps.clock.now());
    const status = {
      timestamp,
      state,
      message,
      err,
      container:
        container === null || exitCode === undefined ? container : { ...container, exitCode },
      portStatus: this.#deps.controller.portStatus?.(this.#task) ?? null,
      runningAt: this.#status.runningAt ?? (state === "RUNNING" ? timestamp : null),
      appliedBy: "",
      appliedAt: null,
    };
    const former = reasonOf({ status: this.#status });
    this.#status = withReason(
      withKills(withLocalRestarts(status, this.#status.localRestarts), this.#kills()),
      reason ?? (former?.kind === "slow-start" ? former : undefined),
    );
    this.#deps.onStatus(this.#task.id, this.#status);
  }
}
