import { ReconcileLoop, type ReconcileLoopDeps } from "../../store/reconcile-loop.ts";
import { startAll } from "../common/loop.ts";
import { jobScheduleReconciler } from "./job-schedule-reconciler.ts";
import { jobTimeoutReconciler } from "./job-timeout-reconciler.ts";
import { nodeReconciler } from "./node-reconciler.ts";
import { outcomeReconciler } from "./outcome-reconciler.ts";
import { reaperReconciler } from "./reaper-reconciler.ts";
import { rebalanceReconciler } from "./rebalance-reconciler.ts";
import { attemptsReconciler } from "./recovery/attempts-reconciler.ts";
import { placementReconciler } from "./recovery/placement-reconciler.ts";
import { serviceReconciler } from "./service-reconciler.ts";
import type { UpdateGates } from "./update-gate.ts";

/** How long the reaper collects tasks, so that it removes many with one proposal. It is not urgent. */
const reapDebounceMs = 250;

export interface OrchestrationDeps extends Omit<ReconcileLoopDeps, "debounceMs"> {
  readonly updateGates?: UpdateGates | undefined;
}

/** Starts the leader's orchestration loops. `stop` resolves when they will not propose any more changes. */
export function startOrchestration(deps: OrchestrationDeps): { stop(): Promise<void> } {
  return startAll([
    new ReconcileLoop(serviceReconciler(deps.updateGates), deps),
    new ReconcileLoop(nodeReconciler, deps),
    new ReconcileLoop(outcomeReconciler, deps),
    new ReconcileLoop(jobScheduleReconciler, deps),
    new ReconcileLoop(jobTimeoutReconciler, deps),
    new ReconcileLoop(rebalanceReconciler, deps),
    new ReconcileLoop(placementReconciler, deps),
    new ReconcileLoop(attemptsReconciler, deps),
    new ReconcileLoop(reaperReconciler, { ...deps, debounceMs: reapDebounceMs }),
  ]);
}
