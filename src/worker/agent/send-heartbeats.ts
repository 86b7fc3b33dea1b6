import { retry } from "../../base/async/retry.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { isClusterError } from "../../base/errors.ts";
import type { HeartbeatRequestInput } from "../../gen/skep/HeartbeatRequest.ts";
import type { HostReport } from "../../gen/skep/HostReport.ts";
import type { SessionMessage } from "../../gen/skep/SessionMessage.ts";
import type { TaskUsage } from "../../gen/skep/TaskUsage.ts";
import { durationMs, toDuration } from "../../model/time.ts";
import { usageIntervalMs, usagesPerHeartbeatMax } from "../../model/usage.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";

const rollCallTimeoutMs = 5_000;
/**
 * The timeout for heartbeats and status updates. It is long, because a retry would queue on the same connection and
 * only add load to a busy leader. A broken connection or a new leader ends the session sooner.
 */
export const busyTimeoutMs = 30_000;
const periodDefaultMs = 5_000;
/** Delay before a heartbeat that has timed out is sent again. */
const retryMs = 250;

export interface HeartbeatSession {
  /** The address of the leader. */
  readonly address: string;
  readonly sessionId: string;
  /** Aborted when the session ends. */
  readonly signal: AbortSignal;
}

export interface HeartbeatDeps {
  readonly channels: Pick<ChannelPool, "unary" | "upload">;
  readonly meter?: HeartbeatMeter | undefined;
  readonly clock: Clock;
}

/** Provides the usage samples that are piggybacked on heartbeats. */
export interface HeartbeatMeter {
  measure(): Promise<TaskUsage[]>;
  takeHost?(): HostReport | undefined;
}

/** Sends heartbeats until the session ends or the leader refuses one, and rejects with the reason. */
export async function sendHeartbeats(
  session: HeartbeatSession,
  deps: HeartbeatDeps,
): Promise<void> {
  const { address, sessionId, signal } = session;
  const beat = async (): Promise<void> => {
    const response = await deps.channels.unary(
      address,
      "Dispatcher",
      "Heartbeat",
      { sessionId, clockMs: deps.clock.now() },
      { timeoutMs: busyTimeoutMs, signal },
    );
    const periodMs = durationMs(response.period, periodDefaultMs);
    await sleep(deps.clock, periodMs / ticksPerPeriod(periodMs), signal);
    await streamHeartbeats(session, periodMs, deps);
  };
  // A slow manager is no reason to end the session. A broken connection ends the session's stream.
  const isRetryable = (error: unknown) =>
    !signal.aborted && isClusterError(error, "DEADLINE_EXCEEDED");
  for (;;) await retry(beat, { when: isRetryable, signal, clock: deps.clock, delayMs: retryMs });
}

/** Tells the leader that this node still runs, when another machine claims to be it. */
export function answerRollCall(
  address: string,
  { sessionId, rollCall = "" }: Pick<SessionMessage, "sessionId" | "rollCall">,
  { channels }: Pick<HeartbeatDeps, "channels">,
): void {
  const request: HeartbeatRequestInput = { sessionId, rollCall };
  // If this fails, the session ends too.
  channels
    .unary(address, "Dispatcher", "Heartbeat", request, { timeoutMs: rollCallTimeoutMs })
    .catch(() => {});
}

/** Sends heartbeats on one stream. Resolves when the leader closes it to change the period. */
async function streamHeartbeats(
  { address, sessionId, signal }: HeartbeatSession,
  periodMs: number,
  { channels, clock, meter }: HeartbeatDeps,
): Promise<void> {
  const call = channels.upload(address, "Dispatcher", "StreamHeartbeats", { signal });
  const ended = new AbortController();
  const stopped = AbortSignal.any([signal, ended.signal]);
  const send = async (): Promise<void> => {
    const period = toDuration(periodMs);
    const ticks = ticksPerPeriod(periodMs);
    for (let tick = 0; ; tick += 1) {
      const usages = (await meter?.measure()) ?? [];
      const beat = { sessionId, period, clockMs: clock.now() };
      const host = meter?.takeHost?.();
      // Every message counts as a heartbeat, so a bare one is sent only once per period, and only without samples.
      if (host) await call.write({ ...beat, host });
      else if (usages.length === 0 && tick % ticks === 0) await call.write(beat);
      while (usages.length > 0) {
        await call.write({ ...beat, usages: usages.splice(0, usagesPerHeartbeatMax) });
      }
      await sleep(clock, periodMs / ticks, stopped);
    }
  };
  send().catch(() => {}); // The response tells why the stream has ended.
  await call.response.finally(() => ended.abort());
}

/** The number of sampling ticks per heartbeat period, so that a long period does not delay usage samples. */
function ticksPerPeriod(periodMs: number): number {
  return Math.max(1, Math.round(periodMs / usageIntervalMs));
}
