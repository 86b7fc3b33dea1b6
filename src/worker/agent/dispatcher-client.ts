import { Backoff } from "../../base/async/backoff.ts";
import { sleep } from "../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import { DescriptionSender } from "./description-sender.ts";
import { ManagerPicker } from "./manager-picker.ts";
import { refusalIn } from "./refusal.ts";
import { runSession, type SessionAttempt, type SessionDeps } from "./run-session.ts";

/** Short, because a node that leaves must not wait for an unavailable leader. */
const leaveTimeoutMs = 2_000;

export interface DispatcherClientDeps extends SessionDeps {
  /** The addresses of the managers, beginning with the most likely leader. */
  readonly managers: () => readonly string[];
  readonly describe: () => NodeDescription;
  readonly random: Random;
}

/** Keeps a session with the dispatcher of the current leader. */
export class DispatcherClient {
  readonly #deps: DispatcherClientDeps;
  readonly #backoff: Backoff;
  /** Used after a manager has answered that it is overloaded. */
  readonly #busyBackoff: Backoff;
  readonly #picker: ManagerPicker;
  readonly #descriptions: DescriptionSender;
  readonly #stop = new AbortController();
  #sessionId = "";
  /** The address of the manager that has the session. */
  #leader = "";
  #leaderHint: string | undefined;
  /** The address to try next, without backoff: a newly elected leader, or a manager whose network path has changed. */
  #nextAddress: string | undefined;
  /** The current session attempt; undefined during backoff. */
  #attempt: { readonly address: string; readonly end: (reason: unknown) => void } | undefined;
  /** The manager that most recently timed out. Cleared when a session opens. */
  #timedOutAddress = "";
  #backoffSleep = new AbortController();
  /** The last refusal that was logged. */
  #loggedRefusal = "";
  /** Whether the current attempt follows a redirect without a delay. */
  #wasRedirected = false;
  #done: Promise<void> = Promise.resolve();

  constructor(deps: DispatcherClientDeps) {
    this.#deps = deps;
    this.#descriptions = new DescriptionSender(deps);
    this.#picker = new ManagerPicker(deps.clock);
    this.#backoff = new Backoff({ initialMs: 100, maxMs: 1_000, random: deps.random });
    this.#busyBackoff = new Backoff({ initialMs: 2_000, maxMs: 10_000, random: deps.random });
  }

  start(): void {
    const unsubscribe = this.#deps.channels.detours?.onChange((address) =>
      this.#onPathChanged(address),
    );
    this.#done = this.#run().finally(unsubscribe);
  }

  /** Checks the node description now, and sends it to the leader if it has changed. */
  refreshDescription(): void {
    this.#descriptions.checkNow();
  }

  /** Moves the session to a new leader. If the previous leader's host has died, it cannot close the session itself. */
  followLeader(leaderAddress: string): void {
    if (this.#attempt?.address === leaderAddress) return;
    this.#nextAddress = leaderAddress;
    this.#attempt?.end(new ClusterError("NOT_LEADER", "another manager leads now"));
    this.#backoffSleep.abort();
  }

  async stop(): Promise<void> {
    this.#stop.abort(new ClusterError("CANCELLED", "the agent stops"));
    await this.#done;
  }

  /** Tells the leader, after `stop`, not to wait for further heartbeats. Never rejects. */
  async leave(reason: { readonly leftSwarm?: true } = {}): Promise<void> {
    if (this.#sessionId === "") return;
    const { channels, log } = this.#deps;
    const request = { sessionId: this.#sessionId, leaving: true, ...reason };
    const options = { timeoutMs: leaveTimeoutMs };
    try {
      await channels.unary(this.#leader, "Dispatcher", "Heartbeat", request, options);
    } catch (error) {
      log.info({ err: errorMessage(error) }, "could not tell the leader that this node leaves");
    }
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    while (!this.#stop.signal.aborted) {
      const hint = this.#leaderHint;
      const address = this.#pickManager();
      // This manager has timed out before, but another one still names it as the leader, so allow it more time.
      const isSlow = address === hint && address === this.#timedOutAddress;
      let backoff = this.#backoff;
      if (address !== undefined) {
        try {
          await this.#runSession(address, isSlow);
        } catch (error) {
          if (this.#stop.signal.aborted) return;
          const refusal = refusalIn(error);
          if (refusal !== undefined) this.#deps.listener.refused(refusal);
          // This machine is a clone of a running node, so retrying is pointless.
          if (refusal?.kind === "copy") return;
          this.#warnOfRefusal(error);
          if (this.#deps.history?.onFailed(address, error))
            log.error({ address, err: errorMessage(error) }, "the leader has an older state");
          if (isClusterError(error, "DEADLINE_EXCEEDED")) this.#timedOutAddress = address;
          if (isClusterError(error, "RESOURCE_EXHAUSTED")) backoff = this.#busyBackoff;
          this.#leaderHint = redirectTargetOf(error, address);
          log.debug({ address, err: errorMessage(error) }, "session with manager ended");
          // Only the first redirect is followed without a delay, because two managers could redirect to each other.
          this.#wasRedirected = !this.#wasRedirected && this.#leaderHint !== undefined;
          if (this.#wasRedirected) continue;
        }
      }
      this.#attempt = undefined;
      if (this.#nextAddress !== undefined) continue;
      this.#backoffSleep = new AbortController();
      const signal = AbortSignal.any([this.#stop.signal, this.#backoffSleep.signal]);
      await sleep(clock, backoff.nextMs(), signal).catch(() => {});
      this.#backoffSleep.abort(); // lets the combined signal be collected
    }
  }

  #runSession(address: string, isSlow: boolean): Promise<never> {
    const session = new AbortController();
    this.#attempt = { address, end: (reason) => session.abort(reason) };
    const attempt: SessionAttempt = {
      address,
      isSlow,
      session,
      sessionId: this.#sessionId,
      stopping: this.#stop.signal,
      descriptions: this.#descriptions,
      onOpen: (sessionId) => {
        this.#sessionId = sessionId;
        this.#leader = address;
        this.#timedOutAddress = "";
        this.#backoff.reset();
        this.#busyBackoff.reset();
        this.#wasRedirected = false;
      },
      onLost: () => this.#picker.markLost(address),
    };
    return runSession(attempt, this.#deps);
  }

  #onPathChanged(address: string): void {
    this.refreshDescription();
    this.#backoffSleep.abort();
    if (this.#attempt?.address !== address) return;
    this.#nextAddress ??= address;
    this.#attempt.end(new ClusterError("UNAVAILABLE", "the path to the manager has changed"));
  }

  /** Logs once that the manager refuses the node description. A retry cannot change that. */
  #warnOfRefusal(error: unknown): void {
    if (!isClusterError(error, "INVALID_ARGUMENT") || error.message === this.#loggedRefusal) return;
    this.#loggedRefusal = error.message;
    this.#deps.log.warn({ err: error.message }, "the manager refuses this node's session");
  }

  #pickManager(): string | undefined {
    const preferred = this.#nextAddress ?? this.#leaderHint;
    this.#nextAddress = undefined;
    this.#leaderHint = undefined;
    return preferred ?? this.#picker.next(this.#deps.managers());
  }
}

function redirectTargetOf(error: unknown, address: string): string | undefined {
  if (!isClusterError(error, "NOT_LEADER")) return undefined;
  const leader = error.details["leaderAddress"];
  return leader === undefined || leader === "" || leader === address ? undefined : leader;
}
