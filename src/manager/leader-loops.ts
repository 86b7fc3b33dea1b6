import type { Clock } from "../base/clock.ts";
import type { Proxies } from "../base/http/choose-proxy.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import { AcmeLoop } from "../platform/manager/certificates/acme/acme-loop.ts";
import { CertificateReconciler } from "../platform/manager/certificates/certificate-reconciler.ts";
import { removals } from "../platform/manager/control/expiries.ts";
import { releaseWrites } from "../platform/manager/control/release-writes.ts";
import { backupReconciler } from "../platform/manager/data/backups/backup-reconciler.ts";
import { verifyReconciler } from "../platform/manager/data/backups/verify/verify-reconciler.ts";
import { volumeReconciler } from "../platform/manager/data/volumes/volume-reconciler.ts";
import type { RunHook } from "../platform/manager/exec/hook.ts";
import { copyReconciler } from "../platform/manager/images/copy-reconciler.ts";
import type { LentLogins } from "../platform/manager/images/lent-logins.ts";
import { imageRecorder } from "../platform/manager/images/saved/record-images.ts";
import { tagUpgrader } from "../platform/manager/images/tag-records.ts";
import {
  type SlowVerdicts,
  slowReconciler,
} from "../platform/manager/monitoring/metrics/routes/slow-reconciler.ts";
import { releaseReconciler } from "../platform/manager/releases/release-reconciler.ts";
import { endReconciler } from "../platform/manager/stacks/expiry/end-reconciler.ts";
import { versionCollector } from "../platform/manager/stacks/file-versions/collector.ts";
import type { TaskAnswers } from "../platform/manager/traffic/task-answers.ts";
import { SchedulerLoop } from "../scheduler/scheduler-loop.ts";
import { ReconcileLoop } from "../store/reconcile-loop.ts";
import type { Store } from "../store/store.ts";
import { startAllocator } from "./allocator/allocator-loop.ts";
import { rotationReconciler } from "./ca/ca-rotation.ts";
import { networkReaper } from "./control/network-reaper.ts";
import { tunnelKeysReconciler } from "./encryption/tunnel-keys.ts";
import { featureRecorder } from "./features/record-features.ts";
import { electionRecorder } from "./membership/election-recorder.ts";
import type { RaftControl } from "./membership/raft-control.ts";
import { RoleManager } from "./membership/role-manager.ts";
import { startOrchestration } from "./orchestrator/orchestration.ts";

export interface LeaderLoopDeps {
  readonly store: Store;
  readonly raft: RaftControl;
  readonly clock: Clock;
  /** The clock of the host, if `clock` is the cluster's. */
  readonly hostClock?: Clock;
  readonly random: Random;
  readonly inheritHistory?: (address: string) => Promise<void>;
  readonly lentLogins?: LentLogins;
  readonly proxies?: Proxies | undefined;
  readonly log: Logger;
  readonly answers: TaskAnswers;
  readonly slowVerdicts: SlowVerdicts;
  readonly runHook: RunHook;
  /** Whether the node has an open session. */
  readonly isConnected: (nodeId: string) => boolean;
}

/** Starts the loops that only the leader runs. `stop` resolves when none of them will propose any more changes. */
export function startLeaderLoops(deps: LeaderLoopDeps): { stop(): Promise<void> } {
  const roles = new RoleManager(deps);
  const allocator = startAllocator(deps);
  const scheduler = new SchedulerLoop(deps);
  const reaper = new ReconcileLoop(networkReaper, deps);
  const versions = new ReconcileLoop(versionCollector, { ...deps, debounceMs: 500 });
  const orchestration = startOrchestration(deps);
  const rotation = new ReconcileLoop(rotationReconciler(deps.random), { ...deps, debounceMs: 100 });
  const tunnelKeys = new ReconcileLoop(tunnelKeysReconciler(deps.random, deps.isConnected), deps);
  // Browsers and authorities go by the true time, and the cluster's time stays ahead for long after a wrong clock.
  const byHostClock = { ...deps, clock: deps.hostClock ?? deps.clock };
  const certificates = new ReconcileLoop(new CertificateReconciler(), byHostClock);
  const acme = new AcmeLoop(byHostClock);
  const volumes = new ReconcileLoop(volumeReconciler, deps);
  const backups = new ReconcileLoop(backupReconciler, deps);
  const ends = new ReconcileLoop(endReconciler(removals), deps);
  const verify = new ReconcileLoop(verifyReconciler, deps);
  const features = new ReconcileLoop(featureRecorder, deps);
  const slowRoutes = new ReconcileLoop(slowReconciler(deps.slowVerdicts), deps);
  const elections = new ReconcileLoop(electionRecorder(deps.raft), deps);
  const tags = new ReconcileLoop(tagUpgrader(), deps);
  // By then the tasks of a new service have their nodes, which may fetch the image anyway.
  const copies = new ReconcileLoop(copyReconciler(deps.lentLogins), { ...deps, debounceMs: 2_000 });
  const savedImages = new ReconcileLoop(imageRecorder(), { ...deps, debounceMs: 200 });
  const releases = new ReconcileLoop(releaseReconciler(releaseWrites(), deps.answers), {
    ...deps,
    debounceMs: 10,
  });
  features.start();
  slowRoutes.start();
  elections.start();
  tags.start();
  copies.start();
  savedImages.start();
  releases.start();
  volumes.start();
  backups.start();
  ends.start();
  verify.start();
  scheduler.start();
  reaper.start();
  versions.start();
  rotation.start();
  tunnelKeys.start();
  certificates.start();
  acme.start();
  roles.start();
  return {
    async stop() {
      await Promise.all([
        roles.stop(),
        orchestration.stop(),
        reaper.stop(),
        versions.stop(),
        rotation.stop(),
        tunnelKeys.stop(),
        certificates.stop(),
        acme.stop(),
        features.stop(),
        slowRoutes.stop(),
        elections.stop(),
        tags.stop(),
        copies.stop(),
        savedImages.stop(),
        releases.stop(),
        volumes.stop(),
        backups.stop(),
        ends.stop(),
        verify.stop(),
        scheduler.stop(),
        allocator.stop(),
      ]);
    },
  };
}
