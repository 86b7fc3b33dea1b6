import { isDeepStrictEqual } from "node:util";
import { anySignal } from "../../base/async/any-signal.ts";
import { Backoff } from "../../base/async/backoff.ts";
import { setPatientTimer } from "../../base/async/patient-timer.ts";
import { slowdownOf } from "../../base/async/slowdown.ts";
import { type Clock, sleep, type Timer } from "../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { AssignmentsMessage } from "../../gen/skep/AssignmentsMessage.ts";
import type { AttachNetworkRequestInput } from "../../gen/skep/AttachNetworkRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import { ManagerPicker } from "./manager-picker.ts";
import { receiveAssignments } from "./receive-assignments.ts";
import { type Refusal, refusalIn } from "./refusal.ts";
import type { SendStatuses } from "./reporter.ts";
import {
  answerRollCall,
  busyTimeoutMs,
  type HeartbeatDeps,
  sendHeartbeats,
} from "./send-heartbeats.ts";

/** Short, because a node that leaves must not wait for an unavailable leader. */
const leaveTimeoutMs = 2_000;
/** Long enough for the leader to allocate an address. */
const attachTimeoutMs = 15_000;
/** Time for the connection, and for the manager to accept the call. */
const acceptTimeoutMs = 5_000;
/** The same for a manager that has missed that time, and that another still names as the leader. */
const slowAcceptTimeoutMs = 30_000;
/**
 * Time for the first message after the manager has accepted the call. It is long, because a manager opens sessions one
 * after the other.
 */
const firstMessageTimeoutMs = 60_000;
/** How often the node description is checked for changes, as in Swarm. */
const descriptionCheckMs = 20_000;

/** Receives the events and messages of the session. */
export interface SessionListener {
  /** A session is open. `send` reports task states, and `attach` requests attachments to networks. */
  connected(
    address: string,
    send: SendStatuses,
    attach: (request: AttachNetworkRequestInput) => Promise<AttachNetworkResponse>,
  ): void;
  disconnected(): void;
  /** A manager refuses this node, for example because it was removed. Unless it is a copy, the client keeps trying. */
  refused(refusal: Refusal): void;
  /** The node object, managers and root certificates: at the start of a session and after each change. */
  message(message: SessionMessage): void;
  /**
   * New assignments, in order. When the promise resolves, they are acknowledged: the node's DNS and load balancers must
   * be up to date.
   */
  assignments(message: AssignmentsMessage): Promise<void>;
}

export interface DispatcherClientDeps extends Pick<HeartbeatDeps, "meter"> {
  readonly channels: Pick<ChannelPool, "unary" | "serverStream" | "upload" | "exchange"> &
    Partial<Pick<ChannelPool, "detours">>;
  /** The addresses of the managers, beginning with the most likely leader. */
  readonly managers: () => readonly string[];
  readonly describe: () => NodeDescription;
  readonly listener: SessionListener;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Keeps a session with the dispatcher of the current leader. */
export class DispatcherClient {
  readonly #deps: DispatcherClientDeps;
  readonly #backoff: Backoff;
  /** Used after a manager has answered that it is overloaded. */
  readonly #busyBackoff: Backoff;
  readonly #picker: ManagerPicker;
  readonly #stop = new AbortController();
  #sessionId = "";
  /** The address of the manager that has the session. */
  #leader = "";
  #leaderHint: string | undefined;
  /** The winner of an election, or a manager with a new path, until the next attempt goes there. */
  #news: string | undefined;
  /** The attempt to have a session; undefined in the pause between two. */
  #attempt: { readonly address: string; readonly end: (reason: unknown) => void } | undefined;
  /** The last manager that has not answered in time, since the last session. */
  #late = "";
  #pause = new AbortController();
  /** The last refusal that was logged. */
  #refusal = "";
  /** Whether the last attempt ended with a redirect to another manager. */
  #wasRedirected = false;
  #isCheckRequested = false;
  #requestCheck: () => void = () => {};
  #done: Promise<void> = Promise.resolve();

  constructor(deps: DispatcherClientDeps) {
    this.#deps = deps;
    this.#picker = new ManagerPicker(deps.clock);
    this.#backoff = new Backoff({ initialMs: 100, maxMs: 1_000, random: deps.random });
    this.#busyBackoff = new Backoff({ initialMs: 2_000, maxMs: 10_000, random: deps.random });
  }

  start(): void {
    const unsubscribe = this.#deps.channels.detours?.onChange((address) =>
      this.#followPath(address),
    );
    this.#done = this.#run().finally(unsubscribe);
  }

  /** Checks the node description now, and sends it to the leader if it has changed. */
  describeAgain(): void {
    this.#isCheckRequested = true;
    this.#requestCheck();
  }

  /** Moves the session to a new leader. A former leader whose host has died cannot end the session itself. */
  followLeader(leaderAddress: string): void {
    if (this.#attempt?.address === leaderAddress) return;
    this.#news = leaderAddress;
    this.#attempt?.end(new ClusterError("NOT_LEADER", "another manager leads now"));
    this.#pause.abort();
  }

  async stop(): Promise<void> {
    this.#stop.abort(new ClusterError("CANCELLED", "the agent stops"));
    await this.#done;
  }

  /** Tells the leader, after `stop`, not to wait for further heartbeats. Never rejects. */
  async leave(): Promise<void> {
    if (this.#sessionId === "") return;
    const { channels, log } = this.#deps;
    const request = { sessionId: this.#sessionId, leaving: true };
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
      const isSlow = address === hint && address === this.#late;
      let backoff = this.#backoff;
      if (address !== undefined) {
        try {
          await this.#session(address, isSlow);
        } catch (error) {
          if (this.#stop.signal.aborted) return;
          const refusal = refusalIn(error);
          if (refusal !== undefined) this.#deps.listener.refused(refusal);
          if (refusal?.kind === "copy") return;
          this.#warnOfRefusal(error);
          if (isClusterError(error, "DEADLINE_EXCEEDED")) this.#late = address;
          if (isClusterError(error, "RESOURCE_EXHAUSTED")) backoff = this.#busyBackoff;
          this.#leaderHint = leaderOf(error, address);
          log.debug({ address, err: errorMessage(error) }, "session with manager ended");
          // Only the first redirect is followed without a delay, because two managers could redirect to each other.
          this.#wasRedirected = !this.#wasRedirected && this.#leaderHint !== undefined;
          if (this.#wasRedirected) continue;
        }
      }
      this.#attempt = undefined;
      if (this.#news !== undefined) continue;
      this.#pause = new AbortController();
      const signal = anySignal(this.#stop.signal, this.#pause.signal);
      await sleep(clock, backoff.nextMs(), signal).catch(() => {});
      this.#pause.abort(); // removes the listener from the other signal
    }
  }

  #followPath(address: string): void {
    this.describeAgain();
    this.#pause.abort();
    if (this.#attempt?.address !== address) return;
    this.#news ??= address;
    this.#attempt.end(new ClusterError("UNAVAILABLE", "the path to the manager has changed"));
  }

  #describe(): NodeDescription {
    const managers = this.#deps.channels.detours?.managers() ?? [];
    return { ...this.#deps.describe(), ...(managers.length > 0 && { detours: { managers } }) };
  }

  /** Logs once that the manager refuses the node description. A retry cannot change that. */
  #warnOfRefusal(error: unknown): void {
    if (!isClusterError(error, "INVALID_ARGUMENT") || error.message === this.#refusal) return;
    this.#refusal = error.message;
    this.#deps.log.warn({ err: error.message }, "the manager refuses this node's session");
  }

  #pickManager(): string | undefined {
    const named = this.#news ?? this.#leaderHint;
    this.#news = undefined;
    this.#leaderHint = undefined;
    return named ?? this.#picker.next(this.#deps.managers());
  }

  async #session(address: string, isSlow: boolean): Promise<void> {
    const { channels, listener, clock } = this.#deps;
    const session = new AbortController();
    const end = (reason: unknown): void => session.abort(reason);
    this.#attempt = { address, end };
    const onStop = (): void => end(this.#stop.signal.reason);
    this.#stop.signal.addEventListener("abort", onStop, { once: true });
    const signal = session.signal;
    const waitFor = (timeoutMs: number): Timer =>
      setPatientTimer(clock, timeoutMs, 2, () =>
        end(new ClusterError("DEADLINE_EXCEEDED", `manager ${address} does not answer`)),
      );
    let firstTimer = waitFor(isSlow ? slowAcceptTimeoutMs : acceptTimeoutMs);
    const onAccepted = (): void => {
      if (parallel.length > 0) return;
      firstTimer.cancel();
      firstTimer = waitFor(firstMessageTimeoutMs);
    };
    const parallel: Promise<void>[] = [];
    const description = this.#describe();
    const isRelayed = channels.detours?.relayTo(address) !== undefined;
    try {
      const messages = channels.serverStream(
        address,
        "Dispatcher",
        "Session",
        { description, sessionId: this.#sessionId, ...(isRelayed && { isRelayed }) },
        { signal, onAccepted },
      );
      for await (const message of messages) {
        if (message.rollCall) answerRollCall(address, message, this.#deps);
        listener.message(message);
        if (parallel.length > 0) continue;
        firstTimer.cancel();
        this.#sessionId = message.sessionId;
        this.#leader = address;
        this.#late = "";
        this.#backoff.reset();
        this.#busyBackoff.reset();
        this.#wasRedirected = false;
        listener.connected(address, this.#statusSender(address, message, signal), (request) =>
          this.#attach(address, request),
        );
        const opened = { address, sessionId: message.sessionId, signal };
        parallel.push(
          sendHeartbeats(opened, this.#deps).catch(end),
          receiveAssignments(opened, this.#deps).catch(end),
          this.#descriptions(address, description, signal).catch(end),
        );
      }
      throw (
        signal.reason ?? new ClusterError("UNAVAILABLE", `manager ${address} ended the session`)
      );
    } catch (error) {
      throw signal.aborted ? signal.reason : error;
    } finally {
      firstTimer.cancel();
      this.#stop.signal.removeEventListener("abort", onStop);
      end(new ClusterError("CANCELLED", "the session is over"));
      await Promise.all(parallel);
      if (parallel.length > 0) {
        this.#picker.lost(address);
        listener.disconnected();
      }
    }
  }

  /** Sends the node description whenever it has changed. `sent` is the one that the session began with. */
  async #descriptions(address: string, sent: NodeDescription, signal: AbortSignal): Promise<void> {
    const { channels, clock } = this.#deps;
    let last: NodeDescription | undefined = sent;
    for (;;) {
      await this.#untilNextCheck(clock, signal);
      const description = this.#describe();
      if (isDeepStrictEqual(description, last)) continue;
      try {
        await channels.unary(
          address,
          "Dispatcher",
          "UpdateNodeDescription",
          { sessionId: this.#sessionId, description },
          { timeoutMs: busyTimeoutMs, signal },
        );
        last = description;
      } catch (error) {
        // A new session would cost a slow leader far more than another description.
        if (signal.aborted || !isClusterError(error, "DEADLINE_EXCEEDED")) throw error;
        last = undefined;
        this.#isCheckRequested = true;
      }
    }
  }

  async #untilNextCheck(clock: Clock, signal: AbortSignal): Promise<void> {
    if (this.#isCheckRequested) {
      this.#isCheckRequested = false;
      return;
    }
    const requested = new AbortController();
    this.#requestCheck = () => requested.abort();
    await sleep(
      clock,
      descriptionCheckMs * slowdownOf(clock),
      anySignal(signal, requested.signal),
    ).catch(() => {});
    requested.abort(); // removes the listener from the session's signal
    signal.throwIfAborted();
    this.#isCheckRequested = false;
  }

  #statusSender(
    address: string,
    { sessionId, takesStatusStream }: SessionMessage,
    signal: AbortSignal,
  ): SendStatuses {
    const { channels } = this.#deps;
    if (takesStatusStream) {
      const exchange = channels.exchange(address, "Dispatcher", "StreamTaskStatus", signal);
      return async (updates) => void (await exchange.ask({ sessionId, updates }, busyTimeoutMs));
    }
    return async (updates) => {
      await channels.unary(
        address,
        "Dispatcher",
        "UpdateTaskStatus",
        { sessionId, updates },
        { timeoutMs: busyTimeoutMs, signal: this.#stop.signal },
      );
    };
  }

  async #attach(
    address: string,
    request: AttachNetworkRequestInput,
  ): Promise<AttachNetworkResponse> {
    return await this.#deps.channels.unary(
      address,
      "Dispatcher",
      "AttachNetwork",
      { ...request, sessionId: this.#sessionId },
      { timeoutMs: attachTimeoutMs, signal: this.#stop.signal },
    );
  }
}

function leaderOf(error: unknown, address: string): string | undefined {
  if (!isClusterError(error, "NOT_LEADER")) return undefined;
  const leader = error.details["leaderAddress"];
  return leader === undefined || leader === "" || leader === address ? undefined : leader;
}
