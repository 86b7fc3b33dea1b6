import { type AutoscalePolicy, withinBounds } from "../../../../api/syntax/autoscale/policy.ts";
import { openWindow } from "../../../../api/syntax/autoscale/time-window.ts";
import type { Demand } from "./demand.ts";

/** A number of replicas that the metrics asked for, and the last time at which they did. */
export interface Recommendation {
  readonly replicas: number;
  readonly atMs: number;
}

/** Everything that a decision depends on. Times are those of the cluster's wall clock. */
export interface ScaleInput {
  readonly policy: AutoscalePolicy;
  readonly replicas: number;
  readonly demands: readonly Demand[];
  /** Why the service must not be scaled now, such as "an update is in progress". */
  readonly blocker: string | undefined;
  /** From the previous decision; empty on a new leader. */
  readonly history: readonly Recommendation[];
  readonly lastChangeMs: number;
  readonly nowMs: number;
}

interface Choice {
  readonly replicas: number;
  readonly reason: string;
}

/** The number of replicas that the service should have now, and the history for the next decision. */
export interface ScaleDecision extends Choice {
  readonly history: readonly Recommendation[];
}

/** The cooldown between changes, long enough for the metrics to reflect the last one. */
const changeEveryMs = 15_000;
/** A longer time between decisions means that the leader was paused or its clock jumped. */
const gapMaxMs = 15_000;
/** By default, one step at most doubles the replicas or adds this many, whichever is more. */
const upStepMin = 4;
/** Keeps rounding errors from turning exactly 3 tasks into 4. */
const epsilon = 1e-9;

/** Works like the Kubernetes HPA: a recommendation, then a stabilization window, then a rate limit. */
export function decideReplicas(input: ScaleInput): ScaleDecision {
  const { policy, replicas, blocker, nowMs } = input;
  if (blocker !== undefined) return { replicas, reason: blocker, history: [] };
  const desired = clampToPolicy(policy, recommend(input));
  const history = extendHistory(input, desired.replicas);
  // A policy with only a schedule has no metrics that need stabilizing.
  const stabilized = input.demands.length === 0 ? desired : stabilize(input, desired, history);
  const choice = clampToPolicy(policy, stabilized);
  // While a time window of the schedule is open, its replica count is the minimum.
  const { schedule } = policy;
  const scheduleWindow = schedule && openWindow(schedule.windows, schedule.localTime, nowMs);
  if (scheduleWindow === undefined || scheduleWindow.replicas < choice.replicas)
    return { ...choice, history };
  const floor = {
    replicas: scheduleWindow.replicas,
    reason: `the window ${scheduleWindow.name} is open`,
  };
  return { ...floor, reason: joinReasons([floor, ...input.demands]), history };
}

// The metric that needs the most replicas decides, and comes first in the reason.
function recommend({ policy, replicas, demands }: ScaleInput): Choice {
  const choices = demands.map((demand) => {
    const isTolerated =
      Math.abs(demand.replicas - replicas) <= policy.tolerance * replicas + epsilon;
    const needed = isTolerated ? replicas : Math.ceil(demand.replicas - epsilon);
    // Never scale down on incomplete measurements.
    return { ...demand, replicas: Math.max(needed, demand.isComplete ? 0 : replicas) };
  });
  const [highest] = choices.sort((a, b) => b.replicas - a.replicas);
  // Without metrics, only the schedule can raise the count above the minimum.
  if (highest === undefined) return { replicas: policy.min, reason: "no window is open" };
  return { replicas: highest.replicas, reason: joinReasons(choices) };
}

function joinReasons(choices: readonly Choice[]): string {
  return [...new Set(choices.map(({ reason }) => reason))].join("; ");
}

function clampToPolicy(policy: AutoscalePolicy, choice: Choice): Choice {
  const replicas = withinBounds(policy, choice.replicas);
  if (replicas === choice.replicas) return choice;
  const bound = replicas < choice.replicas ? "maximum" : "minimum";
  return { replicas, reason: `${choice.reason}; the ${bound} is ${replicas}` };
}

// Missing history counts as a recommendation of the current replica count, which restarts both stabilization windows.
function extendHistory(input: ScaleInput, desired: number): Recommendation[] {
  const { policy, history, replicas, nowMs } = input;
  const last = history.at(-1);
  const isKnown = last !== undefined && Math.abs(nowMs - last.atMs) <= gapMaxMs;
  const oldestMs = nowMs - Math.max(policy.upAfterMs, policy.downAfterMs);
  const past = isKnown ? history : [{ replicas, atMs: nowMs }];
  const retained = past.filter((entry) => entry.atMs > oldestMs && entry.replicas !== desired);
  return [...retained, { replicas: desired, atMs: nowMs }];
}

// Moves towards `desired` only as far as all recommendations in the window agree and the rate limit allows.
function stabilize(input: ScaleInput, desired: Choice, history: readonly Recommendation[]): Choice {
  const { policy, replicas, lastChangeMs, nowMs } = input;
  if (desired.replicas === replicas) return desired;
  const isScalingUp = desired.replicas > replicas;
  const sign = isScalingUp ? 1 : -1;
  const delayMs = isScalingUp ? policy.upAfterMs : policy.downAfterMs;
  const stepMax = isScalingUp
    ? (policy.upStep ?? Math.max(upStepMin, replicas))
    : (policy.downStep ?? Math.ceil(replicas / 2));
  const stepTo = (to: { readonly replicas: number }): number => sign * (to.replicas - replicas);
  const recent = history.filter(({ atMs }) => atMs > nowMs - delayMs);
  // A recommendation against this direction blocks scaling until it has left the stabilization window.
  const blockedUntilMs = recent
    .filter((entry) => stepTo(entry) <= 0)
    .map(({ atMs }) => atMs + delayMs);
  const waitMs = Math.max(lastChangeMs + changeEveryMs, ...blockedUntilMs) - nowMs;
  if (waitMs > 0) {
    const plan = `scaling ${isScalingUp ? "up" : "down"} in ${Math.ceil(waitMs / 1000)}s if that lasts`;
    return { replicas, reason: `${desired.reason}; ${plan}` };
  }
  const step = Math.min(...[desired, ...recent].map(stepTo));
  const note = step > stepMax ? `; the step is limited to ${stepMax}` : "";
  return { replicas: replicas + sign * Math.min(step, stepMax), reason: desired.reason + note };
}
