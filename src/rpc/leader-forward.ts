import { Backoff } from "../base/async/backoff.ts";
import { type Clock, sleep } from "../base/clock.ts";
import { ClusterError, isClusterError } from "../base/errors.ts";
import type { Random } from "../base/random.ts";
import { awaitLeader, unlessLeaderChanges } from "./await-leader.ts";
import type { ChannelPool } from "./channel-pool.ts";
import { serviceDefinition } from "./load-proto.ts";
import type { ServiceName } from "./services.ts";

export interface LeaderForwardOptions<Api> {
  readonly service: ServiceName;
  /** The implementation on this node; undefined unless it is the leader now. */
  readonly local: () => Api | undefined;
  /** The host:port of the leader; undefined while this node does not know it. */
  readonly leaderAddress: () => string | undefined;
  /** For how many milliseconds no leader has been known. The default is 0. */
  readonly leaderlessMs?: () => number;
  /** Whether the method with this name (as in the proto file) only reads, so that it can be repeated. */
  readonly isRead: (method: string) => boolean;
  /** The limit for a call, including the search for the leader. The default is 10,000. */
  readonly timeoutMs?: number;
  /** How much longer this method may take while the manager that executes it remains the leader. The default is 0. */
  readonly busyLeaderMs?: (method: string) => number;
}

export interface LeaderForwardDeps {
  readonly channels: Pick<ChannelPool, "unary">;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * The longest time for an election: up to two election timeouts, and one round without a winner. After that,
 * too few managers are running to elect a leader, and waiting does not help.
 */
const electionMsMax = 3_000;

type Method = (request: object) => Promise<unknown>;

/**
 * Forwards the unary methods of a service to the leader, or executes them here if this node leads. Without a
 * leader, a call waits for an election, and fails with UNAVAILABLE when that takes too long. A write is
 * repeated only after an error which proves that it was not executed. When that is unknown, it fails with
 * UNAVAILABLE and `details.outcome` "unknown".
 */
export function createLeaderApi<Api extends object>(
  options: LeaderForwardOptions<Api>,
  deps: LeaderForwardDeps,
): Api {
  const api: Record<string, Method> = {};
  for (const [name, method] of Object.entries(serviceDefinition(options.service))) {
    if (method.requestStream || method.responseStream) continue;
    const key = name.charAt(0).toLowerCase() + name.slice(1);
    api[key] = (request) => callLeader(options, deps, name, key, request);
  }
  return api as Api;
}

async function callLeader<Api extends object>(
  options: LeaderForwardOptions<Api>,
  { channels, clock, random }: LeaderForwardDeps,
  name: string,
  key: string,
  request: object,
): Promise<unknown> {
  const deadline = clock.monotonic() + (options.timeoutMs ?? 10_000);
  const backoff = new Backoff({ initialMs: 50, maxMs: 150, random });
  let hint: string | undefined;
  let lastError: ClusterError | undefined;
  for (;;) {
    try {
      const local = options.local() as Readonly<Record<string, Method>> | undefined;
      const localMethod = local?.[key];
      const timeoutMs = Math.max(1, deadline - clock.monotonic());
      const limits = {
        name,
        timeoutMs,
        extendedMs: timeoutMs + (options.busyLeaderMs?.(name) ?? 0),
      };
      if (localMethod !== undefined) {
        const isLeading = (): boolean => options.local() === local;
        return await awaitLeader(clock, limits, isLeading, localMethod.call(local, request));
      }
      const address = hint ?? options.leaderAddress();
      hint = undefined;
      if (address !== undefined) {
        const call = channels.unary(address, options.service, name as never, request as never, {
          timeoutMs: limits.extendedMs,
        });
        const leaderAtStart = options.leaderAddress();
        const isReplaced = (): boolean => {
          const leader = options.leaderAddress();
          return leader !== undefined && leader !== address && leader !== leaderAtStart;
        };
        const isLeading = (): boolean => options.leaderAddress() === address;
        const response = awaitLeader(clock, limits, isLeading, call);
        return await (options.isRead(name)
          ? unlessLeaderChanges(clock, isReplaced, response)
          : response);
      }
    } catch (error) {
      if (!isClusterError(error)) throw error;
      const isRead = options.isRead(name);
      if (!isSafeToRetry(error, isRead)) throw isRead ? error : withUnknownOutcome(error);
      lastError = error;
      // Try the leader named in the error once, and then fall back to the one that this node knows.
      hint = error.details["leaderAddress"] || undefined;
    }
    if (isLeaderless(options)) throw lastError ?? noLeader();
    const waitMs = backoff.nextMs();
    if (clock.monotonic() + waitMs >= deadline) throw lastError ?? noLeader();
    await sleep(clock, waitMs);
  }
}

function isLeaderless<Api>({ leaderlessMs, leaderAddress }: LeaderForwardOptions<Api>): boolean {
  return (leaderlessMs?.() ?? 0) >= electionMsMax && leaderAddress() === undefined;
}

/** Whether a failed call can be repeated without the risk that it is executed twice. */
export function isSafeToRetry(error: ClusterError, isRead: boolean): boolean {
  if (error.code === "NOT_LEADER") return true;
  if (error.code !== "UNAVAILABLE") return false;
  return isRead || error.details["sent"] === "no";
}

/** After a timeout or a broken connection, rewrites the error to say that the write may have been executed. */
function withUnknownOutcome(error: ClusterError): ClusterError {
  const isTimeout = error.code === "DEADLINE_EXCEEDED";
  const isConnectionLost = error.code === "UNAVAILABLE" && error.details["sent"] === "unknown";
  if (!isTimeout && !isConnectionLost) return error;
  const reason = isTimeout
    ? "there was no answer in time"
    : "the connection to the leader was lost";
  const text = `it is unknown whether this was done, because ${reason} (${error.message}); check before you repeat it`;
  const details = { ...error.details, outcome: "unknown" };
  return new ClusterError("UNAVAILABLE", text, { cause: error, details });
}

function noLeader(): ClusterError {
  return new ClusterError(
    "UNAVAILABLE",
    "the cluster has no leader: it is possible that too few managers are online; make sure more than half of the manager nodes are online",
  );
}
