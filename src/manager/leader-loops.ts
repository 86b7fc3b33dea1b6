import type { FindRestores } from "../scheduler/reservations/place-restores.ts";
import { reserveRoom } from "../scheduler/reservations/reserve-room.ts";
import { SchedulerLoop } from "../scheduler/scheduler-loop.ts";
import { ReconcileLoop } from "../store/reconcile-loop.ts";
import { startAllocator } from "./allocator/allocator-loop.ts";
import { rotationReconciler } from "./ca/ca-rotation.ts";
import { type Loop, startAll } from "./common/loop.ts";
import { networkReaper } from "./control/network-reaper.ts";
import { tunnelKeysReconciler } from "./encryption/tunnel-keys.ts";
import { featureRecorder } from "./features/feature-recorder.ts";
import { electionRecorder } from "./membership/election-recorder.ts";
import { RoleManager, type RoleManagerDeps } from "./membership/role-manager.ts";
import { type OrchestrationDeps, startOrchestration } from "./orchestrator/orchestration.ts";

export interface LeaderLoopDeps extends OrchestrationDeps, RoleManagerDeps {
  /** Whether the node has an open session. */
  readonly isConnected: (nodeId: string) => boolean;
  readonly findRestores?: FindRestores | undefined;
}

/** Starts the loops that only the leader runs. */
export function startLeaderLoops(deps: LeaderLoopDeps, platformLoops: readonly Loop[]) {
  return startAll([
    startAllocator(deps),
    startOrchestration(deps),
    new ReconcileLoop(electionRecorder(deps.raft), deps),
    new ReconcileLoop(featureRecorder, deps),
    ...platformLoops,
    new SchedulerLoop({ ...deps, reserve: reserveRoom(deps, deps.findRestores) }),
    new ReconcileLoop(networkReaper, deps),
    new ReconcileLoop(rotationReconciler(deps.random), { ...deps, debounceMs: 100 }),
    new ReconcileLoop(tunnelKeysReconciler(deps.random, deps.isConnected), deps),
    new RoleManager(deps),
  ]);
}
