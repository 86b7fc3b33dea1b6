import { must } from "../../../../src/base/assert.ts";
import type { Clock } from "../../../../src/base/clock.ts";
import type { AssignmentsMessage } from "../../../../src/gen/skep/AssignmentsMessage.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { TaskState } from "../../../../src/gen/skep/TaskState.ts";
import { isTerminal, taskStateOrder } from "../../../../src/model/task-state.ts";
import { toTimestamp } from "../../../../src/model/time.ts";
import { namedVolumesOf } from "../../../../src/model/volumes/task-volumes.ts";
import { describeCopy } from "../../../../src/platform/storage/worker/commands/inventory.ts";
import { workerNode } from "../../cluster/agent.ts";
import type { SimLeader } from "../../data/manager.ts";

/** How long it takes to prepare, start or stop a container. */
const stepMs = 200;

/** One run of a program. */
export interface Run {
  /** Whether it gets as far as RUNNING. */
  readonly comesUp: boolean;
  readonly exit: { readonly afterMs: number; readonly code: number } | undefined;
  isUp: boolean;
}

/** Decides what the tasks of all nodes do. */
export interface Runtime {
  /** Whether the task's image cannot be unpacked. */
  rejects(task: Task): boolean;
  /** `secret` is the content of the task's first secret. */
  start(task: Task, secret: number): Run;
}

interface LocalTask {
  task: Task;
  state: TaskState;
  container?: Run;
}

/** A node that runs its assignments as a `Runtime` says. It does not poll, which keeps simulated time cheap. */
export class IncidentWorker {
  readonly #name: string;
  readonly #leader: SimLeader;
  readonly #clock: Clock;
  readonly #runtime: Runtime;
  readonly #power = new AbortController();
  readonly #tasks = new Map<string, LocalTask>();
  readonly #secrets = new Map<string, number>();
  readonly #volumes = new Set<string>();
  #session = "";

  constructor(name: string, leader: SimLeader, clock: Clock, runtime: Runtime) {
    [this.#name, this.#leader, this.#clock, this.#runtime] = [name, leader, clock, runtime];
  }

  get isUp(): boolean {
    return !this.#power.signal.aborted;
  }

  /** Resolves when its session is open. */
  async start(): Promise<void> {
    const [name, { signal }] = [this.#name, this.#power];
    await this.#leader.store.update((tx) => tx.create("node", workerNode(name)));
    this.#session = await new Promise<string>((resolve, reject) => {
      const hello = { description: this.#description(), address: name };
      this.#dispatcher
        .session(name, hello, async ({ sessionId = "" }) => resolve(sessionId), signal)
        .catch(reject);
    });
    this.#dispatcher
      .assignments(
        name,
        { sessionId: this.#session },
        async (message) => this.#after(1, () => this.#take(message as AssignmentsMessage)),
        signal,
      )
      .catch(() => {}); // The stream ends with the node or the leader.
    const beat = () => this.#after(this.#dispatcher.heartbeat(name, this.#session), beat);
    beat();
  }

  powerOff(): void {
    this.#power.abort();
    for (const { container } of this.#tasks.values()) if (container) container.isUp = false;
  }

  /** Makes those of `runs` fail that are on this node. */
  crash(runs: readonly Run[]): void {
    for (const local of this.#tasks.values())
      if (local.container && runs.includes(local.container))
        this.#report(local, "FAILED", "task: non-zero exit (1)");
  }

  get #dispatcher() {
    return must(this.#leader.leadership.dispatcher, "a leader");
  }

  #after(ms: number, run: () => void): void {
    this.#clock.setTimer(ms, () => this.isUp && run());
  }

  #take({ changes, resultsIn }: AssignmentsMessage): void {
    for (const { action, assignment } of changes) {
      const { task, secret } = assignment ?? {};
      if (secret?.spec) this.#secrets.set(secret.id, Number(String(Buffer.from(secret.spec.data))));
      if (!task) continue;
      const local = this.#tasks.get(task.id) ?? { task, state: "ASSIGNED" };
      local.task =
        action === "ASSIGNMENT_REMOVE" ? { ...local.task, desiredState: "REMOVE" } : task;
      this.#tasks.set(task.id, local);
      this.#after(stepMs, () => this.#advance(local));
    }
    this.#dispatcher.acknowledge(this.#name, this.#session, resultsIn);
  }

  #advance(local: LocalTask): void {
    const { task, state } = local;
    if (isTerminal(state)) return;
    if (taskStateOrder(task.desiredState) > taskStateOrder("COMPLETE"))
      this.#report(local, "SHUTDOWN");
    else if (this.#runtime.rejects(task))
      this.#report(local, "REJECTED", "the image cannot be unpacked");
    else if (task.desiredState === "READY") {
      if (state === "ASSIGNED") this.#report(local, "READY");
    } else if (!local.container) this.#run(local);
  }

  #run(local: LocalTask): void {
    const { task } = local;
    const known = this.#volumes.size;
    for (const { name } of namedVolumesOf(task)) this.#volumes.add(name);
    if (this.#volumes.size > known)
      this.#send(
        this.#dispatcher.updateDescription(this.#name, this.#session, this.#description()),
      );
    const secret = this.#secrets.get(task.spec?.container?.secrets[0]?.secretId ?? "") ?? 0;
    local.container = this.#runtime.start(task, secret);
    const { comesUp, exit } = local.container;
    this.#report(local, comesUp ? "RUNNING" : "STARTING");
    if (exit === undefined) return;
    this.#after(exit.afterMs, () => {
      if (exit.code === 0) this.#report(local, "COMPLETE");
      else this.#report(local, "FAILED", "task: non-zero exit (1)");
    });
  }

  #report(local: LocalTask, state: TaskState, err = ""): void {
    if (isTerminal(local.state)) return;
    const { task, container } = local;
    local.state = state;
    if (container && isTerminal(state)) container.isUp = false;
    const exitCode = state === "FAILED" ? 1 : 0;
    const status = {
      ...must(task.status, "a status"),
      ...{ state, err, timestamp: toTimestamp(this.#clock.now()) },
      ...(container && { container: { containerId: task.id, pid: 0, exitCode } }),
    };
    const updates = [{ taskId: task.id, status }];
    this.#send(this.#dispatcher.updateTaskStatus(this.#name, this.#session, updates));
  }

  #send(call: Promise<unknown>): void {
    call.catch((error: unknown) => this.#leader.errors.push(`${this.#name}: ${error}`));
  }

  #description() {
    const copy = { dataPath: "", labels: {}, isEmpty: false, isSealed: false, sinceMs: 0 };
    const copies = [...this.#volumes].map((name) =>
      describeCopy({ ...copy, id: `${this.#name}-${name}`, name, state: "COPY_ACTIVE" }, 4096, []),
    );
    const idle = { removedCopyIds: [], missingPrograms: [], transfers: [], backups: [] };
    return {
      ...must(workerNode(this.#name).description, "a description"),
      volumes: { ...idle, copies, freeBytes: 1e9, address: `${this.#name}:2378` },
    };
  }
}
