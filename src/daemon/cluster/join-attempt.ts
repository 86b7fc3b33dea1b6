import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";

/** Docker's message. */
const timeoutMessage =
  'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "docker info" command to see the current swarm status of your node.';

export interface JoinWork {
  /** Aborted when the attempt must end. */
  readonly signal: AbortSignal;
  /** Sets the reason that `docker info` shows while the attempt is waiting. */
  setWaitReason(reason: string): void;
}

export interface JoinAttemptDeps {
  readonly clock: Clock;
  readonly log: Logger;
}

/** An attempt to join a cluster. It continues in the background when the client no longer waits for it. */
export class JoinAttempt {
  readonly #deps: JoinAttemptDeps;
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;
  #reason = "";
  #isInBackground = false;

  /** `onFailed` is called if `join` fails in the background. */
  constructor(
    join: (work: JoinWork) => Promise<void>,
    deps: JoinAttemptDeps,
    onFailed: (error: unknown) => void,
  ) {
    this.#deps = deps;
    const setWaitReason = (reason: string): void => {
      this.#reason = reason;
    };
    this.#done = join({ signal: this.#stop.signal, setWaitReason });
    this.#done.catch((error: unknown) => {
      if (this.#isInBackground && !this.#stop.signal.aborted) onFailed(error);
    });
  }

  /** What the attempt is waiting for; "" when it makes progress. */
  get reason(): string {
    return this.#reason;
  }

  /**
   * Settles with the attempt. Throws DEADLINE_EXCEEDED after `timeoutMs`; the attempt then continues in the background.
   * Aborting `signal` before that ends the attempt.
   */
  async wait(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#deps;
    const settled = new AbortController();
    const onSettled = (): void => settled.abort();
    this.#done.then(onSettled, onSettled);
    await sleep(clock, timeoutMs, AbortSignal.any([signal, settled.signal])).catch(() => {});
    if (settled.signal.aborted) return await this.#done;
    if (signal.aborted) {
      await this.abort();
      throw signal.reason;
    }
    this.#isInBackground = true;
    settled.abort();
    log.warn(
      { reason: this.#reason },
      "this node has not joined yet; still trying in the background",
    );
    const text = this.#reason === "" ? timeoutMessage : `${timeoutMessage} So far ${this.#reason}.`;
    throw new ClusterError("DEADLINE_EXCEEDED", text);
  }

  /** Aborts the attempt, and resolves when it has stopped. */
  async abort(): Promise<void> {
    this.#stop.abort(new ClusterError("CANCELLED", "the attempt to join was ended"));
    await this.#done.catch((error: unknown) => {
      this.#deps.log.debug({ err: errorMessage(error) }, "the attempt to join was ended");
    });
  }
}
