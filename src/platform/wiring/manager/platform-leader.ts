import type { Clock } from "../../../base/clock.ts";
import type { Proxies } from "../../../base/http/choose-proxy.ts";
import type { CoreLeader, LeaderAdditions } from "../../../manager/additions.ts";
import type { Loop } from "../../../manager/common/loop.ts";
import type { SessionPart } from "../../../manager/dispatcher/session-part.ts";
import { ReconcileLoop } from "../../../store/reconcile-loop.ts";
import {
  OutageWatch,
  type OutageWatchDeps,
} from "../../backups/manager/auto-restore/outage-watch.ts";
import { pendingRestores } from "../../backups/manager/auto-restore/outlook.ts";
import { backupReconciler } from "../../backups/manager/backup-reconciler.ts";
import { verifyReconciler } from "../../backups/manager/verify/verify-reconciler.ts";
import { NodeClocks } from "../../clocks/manager/node-clocks.ts";
import { stackRemovalReconciler } from "../../deploys/manager/expiry/removal-reconciler.ts";
import { TemporaryObjects } from "../../deploys/manager/expiry/temporary-objects.ts";
import { DeployQueue } from "../../deploys/manager/queue/deploy-queue.ts";
import { startFailureLogs } from "../../deploys/manager/releases/failure-logs.ts";
import { releaseReconciler } from "../../deploys/manager/releases/release-reconciler.ts";
import { ExecRelay } from "../../exec/manager/exec-relay.ts";
import { hookRunner } from "../../exec/manager/one-off/hooks.ts";
import { OneOffs } from "../../exec/manager/one-off/one-offs.ts";
import { runReconciler } from "../../exec/manager/runs/run-reconciler.ts";
import { copyReconciler } from "../../images/manager/copy-reconciler.ts";
import type { DelegatedLogins } from "../../images/manager/delegated-logins.ts";
import { ClusterImageInventory } from "../../images/manager/image-inventory.ts";
import { tagRecordMigrations } from "../../images/manager/migrations/tag-records.ts";
import { FetchProgress } from "../../images/manager/prefetch/fetch-progress.ts";
import { Prefetches } from "../../images/manager/prefetch/prefetches.ts";
import { imageRecorder } from "../../images/manager/saved/record-images.ts";
import { applyNodeDescription } from "../../images/manager/tag-records.ts";
import { Autoscaler } from "../../monitoring/manager/autoscaler/autoscaler.ts";
import type { TimeSeriesRecorder } from "../../monitoring/manager/history/time-series/time-series-recorder.ts";
import { ClusterMetrics } from "../../monitoring/manager/metrics/cluster-metrics.ts";
import { boundsReconciler } from "../../monitoring/manager/metrics/latency/bounds-reconciler.ts";
import { FailureRecorder } from "../../monitoring/manager/task-failures/failure-recorder.ts";
import { versionCollector } from "../../secrets/manager/collector.ts";
import { AcmeLoop } from "../../sites/manager/certificates/acme/acme-loop.ts";
import { CertificateReconciler } from "../../sites/manager/certificates/certificate-reconciler.ts";
import { AddressLoop } from "../../sites/manager/floating/address-loop.ts";
import { RouteAssignments } from "../../sites/manager/routes/route-assignments.ts";
import { outageReconciler } from "../../sites/manager/traffic/outage-reconciler.ts";
import { classificationReconciler } from "../../storage/manager/managed/classification-reconciler.ts";
import { HostPathQueries } from "../../storage/manager/volumes/host-path-queries.ts";
import { volumeReconciler } from "../../storage/manager/volumes/volume-reconciler.ts";
import { maskedStatus } from "../../variables/manager/hidden.ts";
import { removals } from "./control/expiries.ts";
import { releaseWrites } from "./control/release-writes.ts";
import { updateGates } from "./update-gates.ts";
import { volumeAssignments } from "./volume-commands.ts";

export interface PlatformLeaderDeps extends CoreLeader {
  /** The host's wall clock. Set when `clock` is the cluster clock. */
  readonly hostClock?: Clock;
  readonly timeSeries?: TimeSeriesRecorder;
  readonly delegatedLogins?: DelegatedLogins;
  readonly proxies?: Proxies | undefined;
  /** Without it, no manager agrees to an automatic restore. */
  readonly askManagers?: OutageWatchDeps["askManagers"];
}

export type PlatformLeader = ReturnType<typeof platformLeader>;

/** Creates the platform's leader-only components for one Raft term. */
export function platformLeader(deps: PlatformLeaderDeps) {
  const { dispatcher, logBroker, store, clock, timeSeries } = deps;
  const wakeSessions = () => dispatcher.sessions.wakeAll();
  const hostPaths = new HostPathQueries(deps, wakeSessions);
  const wakeSession = (nodeId: string) => dispatcher.sessions.wake(nodeId);
  const execRelay = new ExecRelay(deps, wakeSession);
  const oneOffs = new OneOffs(deps, execRelay);
  const runHook = hookRunner(deps, oneOffs);
  const contactOf = (nodeId: string) => dispatcher.contactOf(nodeId);
  const floatingAddresses = new AddressLoop({ ...deps, runHook, wakeSessions, contactOf });
  const clocks = new NodeClocks(deps);
  const imageInventory = new ClusterImageInventory();
  const prefetches = new Prefetches({ store, clock, wakeSession });
  const fetchProgress = new FetchProgress(clock);
  const metrics = new ClusterMetrics(deps);
  if (timeSeries) metrics.onReadings((readings) => void timeSeries.add(readings));
  const autoscaler = new Autoscaler({ ...deps, samples: metrics });
  const askManagers = deps.askManagers ?? (async () => []);
  const outages = new OutageWatch({ ...deps, nodes: dispatcher.nodes, askManagers });
  // Certificates use the host clock: browsers and CAs validate against real time, whereas cluster time stays ahead long
  // after a wrong clock has been corrected.
  const hostClockDeps = { ...deps, runHook, clock: deps.hostClock ?? clock };

  const sessionParts: SessionPart[] = [
    { messageFor: (nodeId) => execRelay.offersFor(nodeId) },
    { onHeartbeat: (nodeId, { clockMs }) => clocks.report(nodeId, clockMs) },
    {
      onHeartbeat: (nodeId) => outages.recordContact(nodeId),
      onEvents(events) {
        for (const event of events) outages.apply(event);
      },
    },
    {
      messageFor: (nodeId) => prefetches.messageFor(nodeId),
      onReport: (nodeId, { fetches }) => fetches && fetchProgress.report(nodeId, fetches),
    },
    { amendStatus: maskedStatus },
    {
      describe: (node, description) =>
        applyNodeDescription(
          { view: store.view(), imageInventory, nowMs: clock.now() },
          node,
          description,
        ),
    },
    {
      messageFor: () => hostPaths.sessionFields(),
      onEvents: (events) => hostPaths.apply(events),
    },
    {
      messageFor: (nodeId) => floatingAddresses.commandsFor(nodeId),
      onContact: () => floatingAddresses.notifyChanged(),
      onEvents(events) {
        if (events.some(({ table }) => table === "cluster" || table === "node"))
          floatingAddresses.notifyChanged();
      },
    },
    {
      onHeartbeat(nodeId, { host, usages = [] }) {
        if (host) metrics.hosts.add(nodeId, host);
        if (usages.length > 0) metrics.report(nodeId, usages);
      },
      onReport: (nodeId, { traffic }) => traffic && metrics.traffic.report(nodeId, traffic),
      onEvents(events) {
        for (const event of events) metrics.apply(event);
      },
    },
  ];

  const loops = (): Loop[] => [
    autoscaler,
    new FailureRecorder({ ...deps, logs: logBroker }),
    startFailureLogs(deps),
    new ReconcileLoop(outageReconciler(metrics.traffic), deps),
    new ReconcileLoop(boundsReconciler(metrics.traffic.routes), deps),
    // The debounce lets a new service's tasks be scheduled first, since their nodes may pull the image anyway.
    new ReconcileLoop(copyReconciler(deps.delegatedLogins), { ...deps, debounceMs: 2_000 }),
    new ReconcileLoop(imageRecorder(), { ...deps, debounceMs: 200 }),
    new ReconcileLoop(releaseReconciler(releaseWrites(), metrics.traffic), {
      ...deps,
      debounceMs: 10,
    }),
    new ReconcileLoop(runReconciler, deps),
    new ReconcileLoop(classificationReconciler, deps),
    new ReconcileLoop(volumeReconciler, deps),
    new ReconcileLoop(backupReconciler, deps),
    outages,
    new ReconcileLoop(stackRemovalReconciler(removals), deps),
    new ReconcileLoop(new TemporaryObjects(removals, clock), deps),
    new ReconcileLoop(verifyReconciler, deps),
    new ReconcileLoop(versionCollector, { ...deps, debounceMs: 500 }),
    new ReconcileLoop(new CertificateReconciler(), hostClockDeps),
    new AcmeLoop(hostClockDeps),
  ];

  const additions: LeaderAdditions = {
    sessionParts,
    assignmentParts: [new RouteAssignments(), volumeAssignments],
    updateGates: updateGates(metrics.traffic),
    findRestores: pendingRestores,
    sessionLoops: [metrics, execRelay, oneOffs, floatingAddresses, prefetches],
    migrations: () => tagRecordMigrations(store.view(), clock.now()),
    loops,
  };
  return {
    ...additions,
    nodes: dispatcher.nodes,
    paths: hostPaths,
    execRelay,
    oneOffs,
    floating: floatingAddresses,
    metrics,
    autoscaler,
    prefetches,
    fetchProgress,
    deployQueue: new DeployQueue(deps),
    admitRenewal(nodeId: string, sessionId: string): void {
      outages.recordContact(nodeId);
      dispatcher.sessions.check(nodeId, sessionId);
    },
  };
}
