import { setStarvationAwareTimer } from "../../base/async/starvation-aware-timer.ts";
import type { Timer } from "../../base/clock.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { AssignmentsMessage } from "../../gen/skep/AssignmentsMessage.ts";
import type { AttachNetworkRequestInput } from "../../gen/skep/AttachNetworkRequest.ts";
import type { AttachNetworkResponse } from "../../gen/skep/AttachNetworkResponse.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { DescriptionSender } from "./description-sender.ts";
import type { HistoryGuard } from "./history-guard.ts";
import { receiveAssignments } from "./receive-assignments.ts";
import type { Refusal } from "./refusal.ts";
import type { SendStatuses } from "./reporter.ts";
import {
  answerRollCall,
  busyTimeoutMs,
  type HeartbeatDeps,
  type HeartbeatSession,
  sendHeartbeats,
} from "./send-heartbeats.ts";

/** Long enough for the leader to allocate an address. */
const attachTimeoutMs = 15_000;
/** The timeout for connecting and for the manager to accept the call. */
const acceptTimeoutMs = 5_000;
/**
 * The longer timeout for a manager that has already timed out, but that another manager still reports as the leader.
 */
const slowAcceptTimeoutMs = 30_000;
/**
 * Time for the first message after the manager has accepted the call. It is long, because a manager opens sessions one
 * after the other.
 */
const firstMessageTimeoutMs = 60_000;
/** Timeouts are split into this many steps, of which a suspension of this process uses up at most one. */
const timeoutSteps = 2;

/** Receives the events and messages of the session. */
export interface SessionListener {
  /** A session is open. `send` reports task states, and `attach` requests attachments to networks. */
  connected(
    address: string,
    send: SendStatuses,
    attach: (request: AttachNetworkRequestInput) => Promise<AttachNetworkResponse>,
  ): void;
  disconnected(): void;
  /**
   * A manager refuses this node, for example because it was removed. The client retries unless this machine is a clone.
   */
  refused(refusal: Refusal): void;
  /** The node object, managers and root certificates: at the start of a session and after each change. */
  message(message: SessionMessage): void;
  /**
   * New assignments, in order. When the promise resolves, they are acknowledged: the node's DNS and load balancers must
   * be up to date.
   */
  assignments(message: AssignmentsMessage): Promise<void>;
}

export interface SessionDeps extends Pick<HeartbeatDeps, "meter" | "clock"> {
  readonly channels: Pick<ChannelPool, "unary" | "serverStream" | "upload" | "exchange"> &
    Partial<Pick<ChannelPool, "detours">>;
  /** Throws if this node must not open a session with that manager. */
  readonly checkLeader?: (address: string, signal: AbortSignal) => Promise<void>;
  readonly history?: HistoryGuard | undefined;
  readonly listener: SessionListener;
  readonly log: Logger;
}

/** One attempt to open and run a session with a manager. */
export interface SessionAttempt {
  readonly address: string;
  /** Whether the manager gets more time to accept the call. */
  readonly isSlow: boolean;
  /** The id of the previous session; "" if there was none. */
  readonly sessionId: string;
  /** Ends the attempt. */
  readonly session: AbortController;
  /** Is aborted when the agent stops. */
  readonly stopping: AbortSignal;
  readonly descriptions: DescriptionSender;
  readonly onOpen: (sessionId: string) => void;
  readonly onLost: () => void;
}

/**
 * Runs a session with its heartbeats, assignments and description updates. Always rejects, with the reason why it
 * ended.
 */
export async function runSession(attempt: SessionAttempt, deps: SessionDeps): Promise<never> {
  const { channels, listener, history, clock } = deps;
  const { address, isSlow, session, stopping, descriptions } = attempt;
  const end = (reason: unknown): void => session.abort(reason);
  const onStop = (): void => end(stopping.reason);
  stopping.addEventListener("abort", onStop, { once: true });
  const signal = session.signal;
  const startTimeout = (timeoutMs: number): Timer =>
    setStarvationAwareTimer(clock, timeoutMs, timeoutSteps, () =>
      end(new ClusterError("DEADLINE_EXCEEDED", `manager ${address} does not answer`)),
    );
  let openTimer = startTimeout(isSlow ? slowAcceptTimeoutMs : acceptTimeoutMs);
  // The loops are started by the first message, which opens the session.
  const backgroundLoops: Promise<void>[] = [];
  const hasOpened = () => backgroundLoops.length > 0;
  const onAccepted = (): void => {
    if (hasOpened()) return;
    openTimer.cancel();
    openTimer = startTimeout(firstMessageTimeoutMs);
  };
  const description = descriptions.describe();
  const isRelayed = channels.detours?.relayTo(address) !== undefined;
  try {
    if (deps.checkLeader) await deps.checkLeader(address, signal);
    const messages = channels.serverStream(
      address,
      "Dispatcher",
      "Session",
      {
        description,
        sessionId: attempt.sessionId,
        ...(isRelayed && { isRelayed }),
        ...(history && { checkpoint: history.checkpoint }),
      },
      { signal, onAccepted },
    );
    for await (const message of messages) {
      // A roll call asks whether this node still runs, because another machine claims its identity.
      if (message.rollCall) answerRollCall(address, message, deps);
      listener.message(message);
      if (hasOpened()) continue;
      openTimer.cancel();
      const { sessionId } = message;
      attempt.onOpen(sessionId);
      history?.onOpened(message);
      const opened = { address, sessionId, signal };
      const options = { timeoutMs: attachTimeoutMs, signal: stopping };
      listener.connected(address, statusSender(opened, deps), (request) =>
        channels.unary(address, "Dispatcher", "AttachNetwork", { ...request, sessionId }, options),
      );
      backgroundLoops.push(
        sendHeartbeats(opened, deps).catch(end),
        receiveAssignments(opened, deps).catch(end),
        descriptions.run(opened, description).catch(end),
      );
    }
    throw signal.reason ?? new ClusterError("UNAVAILABLE", `manager ${address} ended the session`);
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    openTimer.cancel();
    stopping.removeEventListener("abort", onStop);
    end(new ClusterError("CANCELLED", "the session is over"));
    await Promise.all(backgroundLoops);
    if (hasOpened()) {
      attempt.onLost();
      listener.disconnected();
    }
  }
}

function statusSender(
  { address, sessionId, signal }: HeartbeatSession,
  { channels }: SessionDeps,
): SendStatuses {
  const exchange = channels.exchange(address, "Dispatcher", "StreamTaskStatus", signal);
  return async (updates) => void (await exchange.ask({ sessionId, updates }, busyTimeoutMs));
}
