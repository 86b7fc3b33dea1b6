import type { EjectionReason } from "../../../../../gen/skep/EjectionReason.ts";
import { checkIntervalMs } from "../../proxy/plans/health-checks.ts";
import type { Observation } from "./observations.ts";
import {
  failureRate,
  failuresMin,
  noOutcomes,
  type Outcomes,
  slideWindow,
  sumOutcomes,
} from "./outliers.ts";

/** HAProxy's check is off, and the server is in rotation. */
interface Serving {
  readonly kind: "serving";
  readonly sinceMs: number;
}

/** HAProxy's health check is enabled, and decides whether the server is in rotation. */
interface Checked {
  readonly kind: "checked";
  readonly sinceMs: number;
}

/** The server is an outlier, and is held down although its check may pass. */
interface Held {
  readonly kind: "held";
  readonly sinceMs: number;
  readonly reason: EjectionReason;
  /** The outcomes of the other servers since the hold began. */
  readonly others: Outcomes;
  /** If the other servers reach this failure rate, the failures have merely moved to them. */
  readonly sharedRate: number;
  readonly hadCheckError: boolean;
}

export interface ServerState {
  readonly phase: Serving | Checked | Held;
  readonly window: Outcomes;
  readonly consecutiveFailures: number;
  /** The time of the first request since which the server has sent no response. */
  readonly silentSinceMs?: number | undefined;
  readonly outlierSinceMs?: number | undefined;
  /**
   * How often the server was held down since it was last healthy. Each hold lasts twice as long as the previous one.
   */
  readonly holds: number;
  /** The ejection reason that is reported to the leader. */
  readonly reported?: EjectionReason | undefined;
}

export const initialState: ServerState = {
  phase: { kind: "serving", sinceMs: Number.NEGATIVE_INFINITY },
  window: noOutcomes,
  consecutiveFailures: 0,
  holds: 0,
};

const holdMs = { first: 10_000, max: 120_000 };
/** For this long after a check is enabled, HAProxy may still show the result of an earlier check. */
const firstCheckMs = checkIntervalMs + 500;
/** A hold is reported once the others have done well without the server for this long, and this many requests. */
const confirmation = { ms: 3_000, requests: 20 };
/** After a hold expires, the server stays reported until it has handled enough requests well, or this time passes. */
const probation = { ms: 60_000, requests: 10, failureRate: 0.2 };

/** Adds the latest requests to the state. */
export function countRequests(
  state: ServerState,
  { attempts, responses, good, failed, waiting }: Observation,
  outcomes: Outcomes,
  nowMs: number,
): ServerState {
  const isUnanswered = attempts > 0 && (waiting > 0 || responses === 0);
  const silentSinceMs = responses > 0 ? undefined : state.silentSinceMs;
  return {
    ...state,
    window: slideWindow(state.window, outcomes),
    consecutiveFailures: good > 0 ? 0 : state.consecutiveFailures + failed,
    silentSinceMs: silentSinceMs ?? (isUnanswered ? nowMs : undefined),
  };
}

/** Ends a check, hold or probation when it is due. `others` has the latest outcomes of the servers in rotation. */
export function advance(
  state: ServerState,
  observed: Observation,
  others: Outcomes,
  nowMs: number,
): ServerState {
  const { phase, window } = state;
  if (phase.kind === "checked") return advanceCheck(state, observed, nowMs);
  if (phase.kind === "held") {
    const held = { ...phase, others: sumOutcomes([phase.others, others]) };
    return advanceHold({ ...state, phase: held }, observed, nowMs);
  }
  // An earlier daemon has left the check on.
  if (observed.health !== "unchecked")
    return { ...state, phase: { kind: "checked", sinceMs: nowMs } };
  const isHealthy =
    window.requests >= probation.requests && failureRate(window) < probation.failureRate;
  if (isHealthy) return { ...state, holds: 0, reported: undefined };
  return nowMs - phase.sinceMs < probation.ms ? state : { ...state, reported: undefined };
}

/** Whether the failures moved to the other servers during the hold, which means that the requests cause them. */
export function failuresAreShared({ phase }: ServerState): boolean {
  return (
    phase.kind === "held" &&
    phase.others.failures >= failuresMin &&
    failureRate(phase.others) >= phase.sharedRate
  );
}

export function restoredState(nowMs: number): ServerState {
  return { ...initialState, phase: { kind: "serving", sinceMs: nowMs } };
}

function advanceCheck(state: ServerState, observed: Observation, nowMs: number): ServerState {
  const { health, check, isCheckRunning, good } = observed;
  const hasPassed =
    health === "up" && !isCheckRunning && nowMs - state.phase.sinceMs >= firstCheckMs;
  // Some servers close the connection on an unknown path. HAProxy calls that a failure, but they are alive.
  const hasReplied = health !== "up" && check === "invalid";
  if (good > 0 || hasPassed || hasReplied) {
    const restored = restoredState(nowMs);
    // A server that was ejected by its check, rather than as an outlier, needs no probation.
    if (state.reported && state.holds === 0) return restored;
    return { ...state, phase: restored.phase, silentSinceMs: undefined };
  }
  if (health !== "down") return state;
  return { ...state, holds: 0, reported: checkFailure(observed) ?? state.reported };
}

function advanceHold(
  state: ServerState & { readonly phase: Held },
  observed: Observation,
  nowMs: number,
): ServerState {
  const { phase, holds } = state;
  const heldMs = nowMs - phase.sinceMs;
  const hasCaughtUp =
    phase.reason === "EJECTED_HANGING" && observed.good > 0 && observed.waiting === 0;
  const hasCheckRecovered = phase.hadCheckError && observed.check === "passed";
  if (hasCaughtUp || hasCheckRecovered) return restoredState(nowMs);
  if (heldMs < firstCheckMs) return state;
  const failure = observed.isCheckRunning ? undefined : checkFailure(observed);
  if (failure)
    return { ...state, phase: { kind: "checked", sinceMs: nowMs }, holds: 0, reported: failure };
  // If the check detects the fault it will also detect the recovery, so there is no need to retry with real clients.
  const hadCheckError = observed.check === "error";
  const backoffMs = hadCheckError ? holdMs.max : holdMs.first * 2 ** (holds - 1);
  if (heldMs >= Math.min(backoffMs, holdMs.max))
    return { ...restoredState(nowMs), holds, reported: state.reported };
  const isConfirmed =
    heldMs >= confirmation.ms &&
    (phase.others.requests >= confirmation.requests || heldMs >= holdMs.first) &&
    failureRate(phase.others) < phase.sharedRate;
  return {
    ...state,
    phase: { ...phase, hadCheckError },
    reported: isConfirmed ? phase.reason : state.reported,
  };
}

function checkFailure({ check }: Observation): EjectionReason | undefined {
  if (check === "refused") return "EJECTED_REFUSING";
  return check === "timeout" ? "EJECTED_HANGING" : undefined;
}
