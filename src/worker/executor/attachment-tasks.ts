import { untilAborted, withDeadline } from "../../base/async/deadline.ts";
import { retry } from "../../base/async/retry.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, failedPrecondition, isClusterError } from "../../base/errors.ts";
import type { AttachNetworkRequestInput } from "../../gen/skep/AttachNetworkRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskController, TaskExit } from "./task-controller.ts";

/** A standalone container's request to be attached to a network of the swarm. */
export type AttachmentRequest = Required<
  Pick<
    AttachNetworkRequestInput,
    "containerId" | "containerName" | "network" | "aliases" | "address"
  >
> &
  Pick<AttachNetworkRequestInput, "address6">;

/** Sends an attachment request to the leader. */
export type RequestAttachment = (request: AttachmentRequest) => Promise<AttachNetworkResponse>;

/** The leader's permission to attach a container, with its address. The network is set up on this node. */
export interface AttachmentGrant {
  readonly taskId: string;
  readonly networkId: string;
  readonly networkName: string;
  /** The container's address in CIDR notation. */
  readonly address: string;
  readonly address6?: string;
  /** Requested aliases that the container does not get, because services use them. */
  readonly refusedAliases: readonly string[];
}

/** The standalone containers that are attached to networks of the swarm on this node. Implemented by the daemon. */
export interface SwarmAttachments {
  /** Whether the container is attached through this task. */
  isAttached(containerId: string, taskId: string): boolean;
  /** Detaches a container although it runs. Does nothing if it is not attached through this task. */
  detach(containerId: string, taskId: string): Promise<void>;
}

export interface AttachmentTasksDeps {
  readonly swarmAttachments: SwarmAttachments;
  /** Resolves when the task's networks are set up on this node. */
  readonly networksReady: (task: Task, signal: AbortSignal) => Promise<void>;
  readonly clock: Clock;
}

/** The same timeout as Docker's. */
const attachTimeoutMs = 20_000;
const retryMs = 50;

/** An attachment that a container has requested and that is not in use yet. */
interface PendingAttachment {
  grant(addresses: readonly string[]): void;
  /** Resolves when the container is attached, or has given up. */
  readonly settled: Promise<void>;
  settle(): void;
}

/**
 * Runs the attachment tasks of this node. A standalone container requests an attachment, and the leader creates a task
 * for it, which runs as long as the container is attached. An attachment task without a container ends immediately, so
 * that its address becomes free.
 */
export class AttachmentTasks implements TaskController {
  readonly #deps: AttachmentTasksDeps;
  /** By task id. */
  readonly #pending = new Map<string, PendingAttachment>();
  readonly #requests = new Set<Promise<unknown>>();
  /** The running tasks by their id. `end` ends the wait for the container's detachment. */
  readonly #running = new Map<string, { readonly task: Task; readonly end: () => void }>();
  #sendRequest: RequestAttachment | undefined;

  constructor(deps: AttachmentTasksDeps) {
    this.#deps = deps;
  }

  /** Called with a function when a session begins, and with undefined when it ends. */
  connected(request: RequestAttachment | undefined): void {
    this.#sendRequest = request;
  }

  /**
   * Requests an attachment. The caller must call `settle` afterwards, also when it does not use the grant. Throws the
   * errors of the leader; UNAVAILABLE when there is no leader for 20 s; DEADLINE_EXCEEDED.
   */
  async attach(request: AttachmentRequest): Promise<AttachmentGrant> {
    const { clock } = this.#deps;
    const untilMs = clock.monotonic() + attachTimeoutMs;
    const { response, grant } = await this.#requestUntil(request, untilMs);
    try {
      const operation = `setting up network ${response.networkName} on this node`;
      return await withDeadline(clock, Math.max(1, untilMs - clock.monotonic()), operation, grant);
    } catch (error) {
      this.settle(response.taskId);
      throw error;
    }
  }

  /** Must be called when the container is attached, or when the grant is no longer needed. */
  settle(taskId: string): void {
    this.#pending.get(taskId)?.settle();
    this.#pending.delete(taskId);
  }

  /** Completes the container's attachment tasks for the networks that it has left. */
  released(containerId: string): void {
    for (const { task, end } of this.#running.values()) {
      if (task.spec?.attachment?.containerId === containerId && !this.#isAttached(task)) end();
    }
  }

  async prepare(task: Task, signal: AbortSignal): Promise<void> {
    // The task assignment may arrive before the response that contains its id.
    if (!this.#pending.has(task.id)) {
      await untilAborted(Promise.allSettled([...this.#requests]), signal);
    }
    const pending = this.#pending.get(task.id);
    if (pending === undefined) {
      if (this.#isAttached(task)) return;
      throw notAttached(task);
    }
    await this.#deps.networksReady(task, signal);
    const [first] = task.networks;
    pending.grant(first?.addresses ?? []);
  }

  async start(task: Task, signal: AbortSignal): Promise<void> {
    const pending = this.#pending.get(task.id);
    if (pending !== undefined) await untilAborted(pending.settled, signal);
    if (!this.#isAttached(task)) throw notAttached(task);
  }

  async wait(task: Task, signal: AbortSignal): Promise<TaskExit> {
    if (!this.#isAttached(task)) return success;
    const ended = new Promise<void>((end) => this.#running.set(task.id, { task, end }));
    try {
      await untilAborted(ended, signal);
    } finally {
      this.#running.delete(task.id);
    }
    return success;
  }

  async shutdown(task: Task): Promise<TaskExit> {
    await this.remove(task);
    return success;
  }

  async remove(task: Task): Promise<void> {
    await this.#deps.swarmAttachments.detach(containerOf(task), task.id);
  }

  containerStatus(task: Task) {
    return { containerId: containerOf(task), pid: 0, exitCode: 0 };
  }

  // Retries until the deadline. If a failed attempt did create a task, that task has no container and ends by itself.
  async #requestUntil(
    request: AttachmentRequest,
    untilMs: number,
  ): Promise<{ response: AttachNetworkResponse; grant: Promise<AttachmentGrant> }> {
    const { clock } = this.#deps;
    const sendOnce = async () => {
      if (this.#sendRequest === undefined) {
        throw new ClusterError("UNAVAILABLE", "this node cannot reach a manager of its swarm");
      }
      const pendingResponse = this.#sendRequest(request).then((response) =>
        this.#addPending(response),
      );
      this.#requests.add(pendingResponse);
      return await pendingResponse.finally(() => this.#requests.delete(pendingResponse));
    };
    const isRetryable = (error: unknown) =>
      isClusterError(error, "UNAVAILABLE", "NOT_LEADER", "DEADLINE_EXCEEDED") &&
      clock.monotonic() <= untilMs;
    return await retry(sendOnce, { when: isRetryable, clock, delayMs: retryMs });
  }

  #addPending(response: AttachNetworkResponse) {
    const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
    const granted = new Promise<AttachmentGrant>((resolve) => {
      const grant = ([address = "", address6]: readonly string[]) =>
        resolve({ ...response, address, ...(address6 !== undefined && { address6 }) });
      this.#pending.set(response.taskId, { grant, settled, settle });
    });
    return { response, grant: granted };
  }

  #isAttached(task: Task): boolean {
    return this.#deps.swarmAttachments.isAttached(containerOf(task), task.id);
  }
}

const success: TaskExit = { exitCode: 0, error: "" };

function containerOf(task: Task): string {
  return task.spec?.attachment?.containerId ?? "";
}

function notAttached(task: Task): ClusterError {
  const id = containerOf(task).slice(0, 12);
  return failedPrecondition(`container ${id} is no longer attached to the network`);
}
