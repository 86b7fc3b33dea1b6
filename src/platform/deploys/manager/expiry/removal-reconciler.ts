import { isClusterError } from "../../../../base/errors.ts";
import type { StackExpiry } from "../../../../gen/skep/StackExpiry.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { VolumeInfo } from "../../../../gen/skep/VolumeInfo.ts";
import { shouldRun } from "../../../../manager/orchestrator/task-queries.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { storedReleasesOf } from "../../../../model/releases.ts";
import { timestampMs } from "../../../../model/time.ts";
import { copiesOf, isDown } from "../../../../model/volumes/copies.ts";
import { stackOfTask } from "../../../../model/volumes/foreign-task.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { removeRelease } from "../../../images/manager/removed-builds.ts";
import { RoutedHosts } from "../../../sites/manager/certificates/routed-hosts.ts";
import { cloneReading } from "../../../storage/manager/volumes/clone-readers.ts";
import { planExpiry, planRemoval } from "../../../storage/manager/volumes/remove-volumes.ts";
import { putVolume } from "../../../storage/manager/volumes/volume-reconciler.ts";
import { removeVariables } from "../../../variables/manager/stored.ts";
import { servicesOfStack, withSpecs } from "./admit.ts";
import { volumesOwnedByStack } from "./own-volumes.ts";
import { type Removals, removalsOf } from "./remove-objects.ts";

/** The poll interval while a stack is being removed. Polling avoids handling the frequent task events. */
const recheckMs = 500;

type Change = (tx: Transaction) => void;

/** Removes stacks that have expired or were removed with `--volumes`. Keyed by stack name. */
export function stackRemovalReconciler(remove: Removals): Reconciler {
  return {
    name: "expiries",
    keysOf: (event) => (event.table === "expiry" ? [event.object.id] : []),
    allKeys: (view) => [...view.all("expiry")].map(({ id }) => id),
    reconcile(view, stack, { nowMs }) {
      const expiry = view.get("expiry", stack);
      if (!expiry?.isEnding) return { changes: [] };
      const wakeAtMs = nowMs + recheckMs;
      const tasks = [...view.all("task")].filter(
        (task) =>
          stackOfTask(task) === stack &&
          mayStillRun(task) &&
          !isDown(view.get("node", task.nodeId)),
      );
      const stops = planStops(view, expiry, tasks, remove, nowMs);
      // Everything else is only removed once the services are gone and their tasks have stopped.
      if (stops.length + tasks.length > 0) return { changes: stops, wakeAtMs };
      const volumes = volumesOwnedByStack(view, expiry);
      if (volumes.some((volume) => isBusy(view, volume))) return { changes: [], wakeAtMs };
      const plan = (tx: Transaction, id: string) =>
        expiry.lifetimeMs > 0 ? planExpiry(tx, id) : planRemoval(tx, id, "");
      return {
        changes: [
          ...volumes.map(({ id }) => unlessInUse((tx) => putVolume(tx, plan(tx, id).volume))),
          ...removalsOf(view, stack, remove, nowMs).map(({ change }) => unlessInUse(change)),
          (tx) => cleanUpSites(tx, expiry),
          (tx) => removeVariables(tx, stack),
          (tx) => tx.remove("expiry", stack),
        ],
      };
    },
  };
}

// Releases are removed first, because a running deploy would recreate the services.
function planStops(
  view: StoreView,
  expiry: StackExpiry,
  tasks: readonly Task[],
  remove: Removals,
  nowMs: number,
): Change[] {
  const changes: Change[] = [];
  const services = servicesOfStack(view, expiry.id);
  const specs = services.flatMap(({ spec }) => spec ?? []);
  if (specs.length > 0) changes.push((tx) => tx.update("expiry", withSpecs(tx, expiry, specs)));
  for (const release of storedReleasesOf(view, expiry.id))
    changes.push((tx) => removeRelease(tx, release));
  for (const { id } of services) changes.push((tx) => remove.service(tx, id, nowMs));
  for (const task of tasks.filter((candidate) => candidate.spec?.oneOff && shouldRun(candidate)))
    changes.push((tx) => tx.update("task", { ...task, desiredState: "SHUTDOWN" }));
  return changes;
}

// Whether the volume reconciler still has to finish a transfer, or to notice that the volume's services are gone.
function isBusy(view: StoreView, { id, name }: VolumeInfo): boolean {
  const copyIds = copiesOf(view.all("node"), name).map(({ copy }) => copy.id);
  if (cloneReading(view, copyIds)) return true;
  const volume = view.get("volume", id);
  if (volume === undefined) return false;
  return (
    volume.transfer !== null ||
    currentUsersOf(volume).some((name) => view.byName("service", name) === undefined)
  );
}

// ACME certificates are normally retained in case their route returns. For temporary stacks they would only pile up.
function cleanUpSites(tx: Transaction, { id: stack, hosts, meta, lifetimeMs }: StackExpiry): void {
  if (lifetimeMs === 0) return; // A permanent stack, removed with `stack rm --volumes`.
  const routed = new RoutedHosts().all(tx);
  for (const certificate of hosts.flatMap((host) => tx.get("certificate", host) ?? [])) {
    const predatesStack = timestampMs(certificate.meta?.createdAt) < timestampMs(meta?.createdAt);
    if (!predatesStack && !routed.has(certificate.id)) tx.remove("certificate", certificate.id);
  }
  const cluster = tx.cluster();
  if (!cluster?.maintenance?.sites.some((site) => site.stack === stack)) return;
  const sites = cluster.maintenance.sites.filter((site) => site.stack !== stack);
  tx.update("cluster", { ...cluster, maintenance: { sites } });
}

/** Skips objects that are still in use or already gone. Removing a secret also removes its earlier versions. */
export function unlessInUse(removal: Change): Change {
  return (tx) => {
    try {
      removal(tx);
    } catch (error) {
      if (!isClusterError(error, "FAILED_PRECONDITION", "INVALID_ARGUMENT", "NOT_FOUND"))
        throw error;
    }
  };
}
