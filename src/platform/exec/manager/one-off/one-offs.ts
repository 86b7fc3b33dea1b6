import { retry } from "../../../../base/async/retry.ts";
import { type Clock, sleep, type Timer } from "../../../../base/clock.ts";
import { ClusterError, errorMessage, failedPrecondition } from "../../../../base/errors.ts";
import { newId } from "../../../../base/ids.ts";
import type { Random } from "../../../../base/random.ts";
import type { ExecCommand } from "../../../../gen/skep/ExecCommand.ts";
import type { ExecOutput } from "../../../../gen/skep/ExecOutput.ts";
import type { Run } from "../../../../gen/skep/Run.ts";
import {
  hasEnded,
  isOnDownNode,
  isUnassigned,
} from "../../../../manager/orchestrator/task-queries.ts";
import { stopGracePeriodMs } from "../../../../model/defaults.ts";
import { withRun } from "../../../../model/runs/run-history.ts";
import type { MessageSink } from "../../../../rpc/call.ts";
import type { Store } from "../../../../store/store.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { ExecRelay } from "../exec-relay.ts";
import { planOneOff, waitsForVolumes } from "./plan-task.ts";
import { findOneOffRun, recordOneOffRun } from "./record-run.ts";

/** The maximum number of concurrent one-off tasks. */
const tasksMax = 128;
/** Includes the image pull. */
const startTimeoutMs = 15 * 60_000;
/** The caller gets the exit code after this time even if the task is not gone yet. */
const removalTimeoutMs = 15_000;
/** How long to wait for the volumes of a newly created service, which are recorded asynchronously. */
const volumesTimeoutMs = 10_000;
const pollMs = 25;
const retryMs = 1_000;

/** What the call learns about its command. Empty if the caller has gone before the end. */
type CommandResult = Partial<Pick<Run, "exitCode" | "error">>;

export interface OneOffDeps {
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
}

/** Runs each attached `service run` command in a dedicated one-off task that lives as long as the call. Leader only. */
export class OneOffs {
  readonly #deps: OneOffDeps;
  readonly #relay: Pick<ExecRelay, "run" | "interrupt">;
  readonly #stopped = new AbortController();
  readonly #taskIds = new Set<string>();

  constructor(deps: OneOffDeps, relay: Pick<ExecRelay, "run" | "interrupt">) {
    this.#deps = deps;
    this.#relay = relay;
  }

  /** Removes the attached tasks left over from earlier leaders, whose callers have disconnected. */
  start(): void {
    // One-off tasks belong to no service, so their service id is "".
    for (const { id, spec } of this.#deps.store.view().tasksOfService("")) {
      if (spec?.oneOff && !spec.oneOff.isDetached && !this.#taskIds.has(id)) void this.#remove(id);
    }
  }

  stop(): void {
    this.#stopped.abort(new ClusterError("UNAVAILABLE", "the leader changed"));
  }

  /** Like `ExecRelay.run`. The exit code is sent when the task is gone. */
  async run(
    command: ExecCommand,
    toCaller: MessageSink<ExecOutput>,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#taskIds.size >= tasksMax) {
      const text = `${tasksMax} commands of "service run" are running; end one of them first`;
      throw new ClusterError("RESOURCE_EXHAUSTED", text);
    }
    let exit: ExecOutput | undefined;
    const write = async (output: ExecOutput): Promise<void> => {
      if (typeof output.exitCode === "number") exit = output;
      else await toCaller.write(output);
    };
    const taskId = await this.#execute(command, { isRecorded: true }, { write }, signal);
    if (exit === undefined) return;
    const isGone = (view: StoreView) => view.get("task", taskId) === undefined;
    // The command has ended, so its exit code counts even if the leader changes now.
    await this.#waitUntil(isGone, removalTimeoutMs, signal).catch(() => {});
    await toCaller.write(exit);
  }

  /**
   * Runs a command and returns the task's id as soon as it exits. Exempt from `tasksMax`, so that users' commands
   * cannot starve the leader's hooks. The caller must limit concurrency itself.
   */
  async runForLeader(
    command: ExecCommand,
    constraints: readonly string[],
    toCaller: MessageSink<ExecOutput>,
    signal: AbortSignal,
  ): Promise<string> {
    return await this.#execute(command, { constraints }, toCaller, signal);
  }

  async #execute(
    command: ExecCommand,
    { constraints = [], isRecorded }: { constraints?: readonly string[]; isRecorded?: boolean },
    toCaller: MessageSink<ExecOutput>,
    signal: AbortSignal,
  ): Promise<string> {
    const { store, clock, random } = this.#deps;
    const taskId = newId(random);
    this.#taskIds.add(taskId);
    const result: CommandResult = {};
    const stopWatching = this.#stopWhenCancelled(taskId);
    try {
      const context = { nowMs: clock.now(), newId: () => taskId };
      await this.#waitUntil(
        (view) => !waitsForVolumes(view, command, context),
        volumesTimeoutMs,
        signal,
      );
      const warnings = await store.update((tx) => {
        const plan = planOneOff(tx, command, { ...context, nowMs: clock.now() }, constraints);
        tx.create("task", plan.task);
        if (isRecorded) recordOneOffRun(tx, command, taskId, clock.now());
        return plan.warnings.map((text) => `WARNING: ${text}\r\n`);
      });
      if (!(await this.#waitUntil((view) => isStarted(view, taskId), startTimeoutMs, signal))) {
        const { err, message } = store.view().get("task", taskId)?.status ?? {};
        const text = `the task has not started within 15 minutes: ${err || message}`;
        throw new ClusterError("DEADLINE_EXCEEDED", text);
      }
      const write = async (output: ExecOutput): Promise<void> => {
        if (typeof output.exitCode === "number") result.exitCode = output.exitCode;
        if (output.error !== "") result.error = output.error;
        await toCaller.write(output);
        if (output.error !== "") return;
        // Send the warnings once, after the first message, which says that the command has started.
        for (const text of warnings.splice(0))
          await toCaller.write({ ...output, stderr: Buffer.from(text) });
      };
      // The container spec already has the command, user and working directory. Environment variables are sent with the
      // exec instead, so that they are neither expanded as templates nor stored.
      const execCommand = { ...command, taskId, args: [], user: "", workingDir: "" };
      await this.#relay.run(execCommand, { write }, signal);
    } catch (error) {
      if (!signal.aborted) result.error = errorMessage(error);
      throw error;
    } finally {
      stopWatching();
      void this.#remove(taskId, result).finally(() => this.#taskIds.delete(taskId));
    }
    return taskId;
  }

  /** A cancelled command gets SIGINT, as from Ctrl-C, and is killed after the grace period. Returns the watch's end. */
  #stopWhenCancelled(taskId: string): () => void {
    const { store, clock } = this.#deps;
    let timer: Timer | undefined;
    const unsubscribe = store.subscribe((events) => {
      if (timer || !events.some(({ table }) => table === "service")) return;
      if (!findOneOffRun(store.view(), taskId)?.run.stopReason) return;
      const container = store.view().get("task", taskId)?.spec?.container;
      const graceMs =
        container && this.#relay.interrupt(taskId) ? stopGracePeriodMs({ container }) : 0;
      timer = clock.setTimer(graceMs, () => void this.#remove(taskId));
    });
    return () => {
      unsubscribe();
      timer?.cancel();
    };
  }

  /** Returns false on timeout. Rejects if the caller disconnects or the leader changes. */
  async #waitUntil(
    isDone: (view: StoreView) => boolean,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { store, clock } = this.#deps;
    const endMs = clock.monotonic() + timeoutMs;
    while (!isDone(store.view())) {
      this.#stopped.signal.throwIfAborted();
      if (clock.monotonic() > endMs) return false;
      await sleep(clock, pollMs, signal);
    }
    return true;
  }

  /** Tries until it succeeds, or another leader takes over. */
  async #remove(taskId: string, result: CommandResult = {}): Promise<void> {
    const { store, clock } = this.#deps;
    const { signal } = this.#stopped;
    const remove = async () => {
      await store.catchUp(); // A creation that seemed to fail may still be applied.
      await store.update((tx) => {
        const task = tx.get("task", taskId);
        if (task === undefined || task.desiredState === "REMOVE") return;
        tx.update("task", { ...task, desiredState: "REMOVE" });
        const found = findOneOffRun(tx, taskId);
        if (found) tx.update("service", withRun(found.service, { ...found.run, ...result }));
      });
    };
    await retry(remove, { clock, delayMs: retryMs, signal }).catch(() => {});
  }
}

/** Throws FAILED_PRECONDITION if the task will not start. An unschedulable task fails at once instead of waiting. */
function isStarted(view: StoreView, taskId: string): boolean {
  const task = view.get("task", taskId);
  const failure = (why: string) => failedPrecondition(`the task cannot start: ${why}`);
  if (task === undefined) throw failure("it was removed");
  const { state, err = "", message = "" } = task.status ?? {};
  const node = view.get("node", task.nodeId);
  const nodePrefix = node ? `node ${node.description?.hostname ?? node.id}: ` : "";
  if (hasEnded(task) || (isUnassigned(task) && err !== ""))
    throw failure(nodePrefix + (err || message));
  if (isOnDownNode(task, { get: () => node })) throw failure(`${nodePrefix}the node is down`);
  return state === "RUNNING";
}
