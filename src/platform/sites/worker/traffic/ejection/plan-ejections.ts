import type { CheckAction } from "../../proxy/plans/health-checks.ts";
import type { Observation } from "./observations.ts";
import {
  comparableOutcomes,
  failureRate,
  failuresMin,
  isOutlier,
  noOutcomes,
  sumOutcomes,
} from "./outliers.ts";
import {
  advance,
  countRequests,
  failuresAreShared,
  initialState,
  restoredState,
  type ServerState,
} from "./server-state.ts";

export interface BackendState {
  readonly servers: ReadonlyMap<string, ServerState>;
  /** No outlier is held down (forced out of rotation) before this time. */
  readonly pausedUntilMs: number;
}

export interface EjectionPlan {
  readonly state: BackendState;
  /** Restores come first, so that the backend is never left without a server. */
  readonly actions: readonly (readonly [server: string, action: CheckAction])[];
}

/** A server gets a health check after this long without any response, but at most once per `recheckMs`. */
const silenceMs = 1_500;
const recheckMs = 10_000;
/** How long a server must be an outlier before it is held down. A slow server gets longer, as it may just be busy. */
const outlierMs = { errors: 2_000, waits: 5_000, sticky: 15_000 };
/** The cooldown after holding a server down merely shifted its failures to the other servers. */
const cooldownMs = 60_000;

interface Entry {
  readonly observed: Observation;
  state: ServerState;
}

/**
 * Decides which servers of a backend get a health check, and which are held down. At least one server with a non-zero
 * weight always stays unchecked, so HAProxy can never mark all servers down.
 */
export function planEjections(
  before: BackendState | undefined,
  observations: readonly Observation[],
  { isSticky, nowMs }: { readonly isSticky: boolean; readonly nowMs: number },
): EjectionPlan {
  const entries = advanceAll(before, observations, nowMs);
  const haveFailuresShifted = entries.some(({ state }) => failuresAreShared(state));
  const pausedUntilMs = haveFailuresShifted ? nowMs + cooldownMs : (before?.pausedUntilMs ?? 0);
  const hasWorking = entries.some(isWorking);
  for (const entry of entries) {
    if (entry.state.phase.kind === "serving") continue;
    if (!hasWorking || !entry.observed.isEjectable || failuresAreShared(entry.state))
      entry.state = restoredState(nowMs);
  }
  if (nowMs >= pausedUntilMs) holdOutliers(entries, isSticky, nowMs);
  checkSilent(entries, nowMs);
  const actions = entries.flatMap((entry) => {
    const action = actionFor(entry);
    return action ? [[entry.observed.server, action] as const] : [];
  });
  const servers = new Map(entries.map(({ observed, state }) => [observed.server, state]));
  return {
    state: { servers, pausedUntilMs },
    actions: actions.sort(([, a], [, b]) => Number(b === "restore") - Number(a === "restore")),
  };
}

function advanceAll(
  before: BackendState | undefined,
  observations: readonly Observation[],
  nowMs: number,
): Entry[] {
  const inRotation = observations.filter(({ health, hasWeight }) => hasWeight && health !== "down");
  const leastWaiting = Math.min(...inRotation.map(({ waiting }) => waiting));
  const outcomesOf = (observed: Observation) => comparableOutcomes(observed, leastWaiting);
  // After a reload, a held server is back in rotation until this plan is applied.
  const notHeld = inRotation.filter(
    ({ server }) => before?.servers.get(server)?.phase.kind !== "held",
  );
  const others = sumOutcomes(notHeld.map(outcomesOf));
  return observations.map((observed) => {
    const known = before?.servers.get(observed.server) ?? initialState;
    const counted = countRequests(known, observed, outcomesOf(observed), nowMs);
    return { observed, state: advance(counted, observed, others, nowMs) };
  });
}

function holdOutliers(entries: readonly Entry[], isSticky: boolean, nowMs: number): void {
  const compared = entries.filter(
    ({ observed, state }) => state.phase.kind !== "held" && observed.health !== "down",
  );
  const total = sumOutcomes(compared.map(({ state }) => state.window));
  for (const entry of compared) {
    const { observed, state } = entry;
    const others = {
      requests: total.requests - state.window.requests,
      failures: total.failures - state.window.failures,
    };
    const isSuspect = observed.isEjectable && isOutlier(state.window, others);
    const outlierSinceMs = isSuspect ? (state.outlierSinceMs ?? nowMs) : undefined;
    entry.state = { ...state, outlierSinceMs };
    const isFailingNow = observed.failed + observed.newlyWaiting > 0;
    if (outlierSinceMs === undefined || !isFailingNow) continue;
    const hangs = observed.waiting > 0 && observed.responses === observed.good;
    const hangingGraceMs = isSticky ? outlierMs.sticky : outlierMs.waits;
    const graceMs = hangs ? hangingGraceMs : outlierMs.errors;
    const wasHeldBefore = state.holds > 0;
    const isDue = wasHeldBefore || nowMs - outlierSinceMs >= graceMs;
    if (!isDue || !entries.some((other) => other !== entry && isWorking(other))) continue;
    const usualRate = failureRate(others);
    entry.state = {
      ...state,
      holds: state.holds + 1,
      phase: {
        kind: "held",
        sinceMs: nowMs,
        reason: hangs ? "EJECTED_HANGING" : "EJECTED_FAILING",
        others: noOutcomes,
        // Halfway to the rate that the others would have with this server's failures spread over them.
        sharedRate: usualRate + (failureRate(state.window) - usualRate) / compared.length / 2,
        hadCheckError: false,
      },
    };
  }
}

function checkSilent(entries: readonly Entry[], nowMs: number): void {
  // Even a briefly silent server does not count as responsive: it may be about to hang for the same reason.
  const isResponsive = (entry: Entry) =>
    isWorking(entry) && (entry.observed.responses > 0 || entry.state.silentSinceMs === undefined);
  if (!entries.some(isResponsive)) return;
  for (const entry of entries) {
    const { observed, state } = entry;
    const { phase, silentSinceMs } = state;
    if (!observed.isEjectable || observed.responses > 0 || silentSinceMs === undefined) continue;
    if (phase.kind !== "serving" || nowMs - phase.sinceMs < recheckMs) continue;
    if (observed.failed > 0 || nowMs - silentSinceMs >= silenceMs)
      entry.state = { ...state, phase: { kind: "checked", sinceMs: nowMs } };
  }
}

function isWorking({ observed, state }: Entry): boolean {
  return (
    state.phase.kind === "serving" && observed.hasWeight && state.consecutiveFailures < failuresMin
  );
}

function actionFor({ observed, state }: Entry): CheckAction | undefined {
  const isChecked = observed.health !== "unchecked";
  if (state.phase.kind === "held") return "hold";
  if (state.phase.kind === "serving") return isChecked ? "restore" : undefined;
  if (isChecked) return undefined;
  // If the server was already reported as ejected, a reload has put it back into rotation.
  return state.reported ? "hold" : "check";
}
