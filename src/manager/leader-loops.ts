import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import { SchedulerLoop } from "../scheduler/scheduler-loop.ts";
import { ReconcileLoop } from "../store/reconcile-loop.ts";
import type { Store } from "../store/store.ts";
import { startAllocator } from "./allocator/allocator-loop.ts";
import { rotationReconciler } from "./ca/ca-rotation.ts";
import type { Loop } from "./common/loop.ts";
import { startAll } from "./common/loop.ts";
import { networkReaper } from "./control/network-reaper.ts";
import { tunnelKeysReconciler } from "./encryption/tunnel-keys.ts";
import { featureRecorder } from "./features/record-features.ts";
import { electionRecorder } from "./membership/election-recorder.ts";
import type { RaftControl } from "./membership/raft-control.ts";
import { RoleManager } from "./membership/role-manager.ts";
import { startOrchestration } from "./orchestrator/orchestration.ts";
import type { UpdateGates } from "./orchestrator/update-gate.ts";

export interface LeaderLoopDeps {
  readonly store: Store;
  readonly raft: RaftControl;
  readonly clock: Clock;
  readonly random: Random;
  readonly inheritHistory?: (address: string) => Promise<void>;
  readonly log: Logger;
  readonly updateGates?: UpdateGates | undefined;
  /** Whether the node has an open session. */
  readonly isConnected: (nodeId: string) => boolean;
}

/** Starts the loops that only the leader runs: those of the core, and the `added` ones. */
export function startLeaderLoops(deps: LeaderLoopDeps, added: readonly Loop[]) {
  return startAll([
    startAllocator(deps),
    startOrchestration(deps),
    new ReconcileLoop(featureRecorder, deps),
    new ReconcileLoop(electionRecorder(deps.raft), deps),
    ...added,
    new SchedulerLoop(deps),
    new ReconcileLoop(networkReaper, deps),
    new ReconcileLoop(rotationReconciler(deps.random), { ...deps, debounceMs: 100 }),
    new ReconcileLoop(tunnelKeysReconciler(deps.random, deps.isConnected), deps),
    new RoleManager(deps),
  ]);
}
