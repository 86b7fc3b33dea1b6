import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { heldPathsOf } from "../../../../model/handover/fencing.ts";
import {
  requestedPathsOf,
  type TaskStorageSpec,
  taskStorageSpecOf,
  writablePathsOf,
} from "../../../../model/handover/storages.ts";
import { overlapsOnNodes } from "../../../../model/host-paths/locations.ts";
import { destinationsInUse } from "../../../../model/managed/records.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { stackOfSpec, storedReleasesOf } from "../../../../model/releases.ts";
import { isForeignUserOf } from "../../../../model/volumes/foreign-task.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { type TargetSpecs, targetSpecsOf } from "./target-specs.ts";

// A handover passes storage (a volume or host path) from one service to another without both writing at once. The old
// writer "yields" the path, which blocks its tasks that write there, and the new writer's tasks wait for them to exit.

/** A service with its new spec. It need not be stored yet. */
type NewWriter = Pick<Service, "id" | "spec" | "handover">;

/** The storage paths that `spec` writes to and the service does not hold yet. */
export function gainedPaths(service: Service | undefined, spec: ServiceSpec | null): string[] {
  const held = heldPathsOf(service);
  return requestedPathsOf(spec).filter(
    (path) => !held.some((folder) => path === folder || path.startsWith(`${folder}/`)),
  );
}

/**
 * Makes the other services in the stack yield those `paths` that they no longer need. A service is judged by its target
 * spec (the one that the deploy in progress will give it), or else by its current spec. Returns the handover state to
 * store on the new writer, so that its tasks wait for the old writers.
 */
export function takeOver(
  tx: Transaction,
  newWriter: NewWriter,
  paths: readonly string[],
  targets: TargetSpecs = new Map(),
): Pick<Service, "handover"> {
  if (paths.length === 0) return {};
  const nodes = [...tx.all("node")];
  for (const other of otherServicesInStack(tx, newWriter)) {
    const retained = pathsToKeep(tx, other, targets);
    const possible = possiblePathsOf(tx, other);
    const yieldedPaths = paths.filter(
      (path) => overlapsAny(path, possible) && !overlapsAny(path, retained),
    );
    // Paths that are spelled differently, but that nodes resolve to the same storage.
    const aliasedPaths = possible.filter(
      (path) =>
        !overlapsAny(path, paths) &&
        overlapsOnNodes(nodes, path, paths) &&
        !overlapsOnNodes(nodes, path, retained),
    );
    yieldPaths(tx, other, [...yieldedPaths, ...aliasedPaths]);
  }
  const awaitedServiceIds = findServicesToAwait(tx, newWriter, paths);
  const yielded = (newWriter.handover?.yielded ?? []).filter((path) => !overlapsAny(path, paths));
  const isNeeded = Boolean(newWriter.handover) || awaitedServiceIds.length > 0;
  return isNeeded ? { handover: { yielded, awaitedServiceIds } } : {};
}

/** The ids of the services that are removed or have yielded, but whose tasks may still write to `paths`. */
function findServicesToAwait(
  tx: Transaction,
  newWriter: NewWriter,
  paths: readonly string[],
): string[] {
  const nodes = [...tx.all("node")];
  // Iterate over tasks rather than services, because tasks on a down node can outlive their service.
  const awaited = new Set<string>();
  const allPaths = requestedPathsOf(newWriter.spec);
  for (const task of tx.all("task")) {
    const { serviceId, spec } = task;
    if (!spec?.container?.mounts.length || !mayStillRun(task)) continue;
    if (serviceId === "" || serviceId === newWriter.id || awaited.has(serviceId)) continue;
    // If the new writer still waits for this service from an earlier handover, check all its paths, not only the new
    // ones.
    const relevantPaths = newWriter.handover?.awaitedServiceIds.includes(serviceId)
      ? allPaths
      : paths;
    const taskNode = nodes.filter(({ id }) => id === task.nodeId);
    const written = writablePathsOf(task).filter((path) =>
      overlapsOnNodes(taskNode, path, relevantPaths),
    );
    if (written.some((path) => !alreadySharesWithStack(tx, task, newWriter, path)))
      awaited.add(serviceId);
  }
  return [...awaited].filter((id) => isLeaving(tx.get("service", id)));
}

/**
 * Like `takeOver`, for an update of a single service. A path that it has yielded to another service is only taken back
 * if the update adds the mount, which explicitly asks for two writers. Merely scaling the service does not.
 */
export function takeOverAlone(
  tx: Transaction,
  newWriter: NewWriter,
  before?: Service,
): Pick<Service, "handover"> {
  const isWithheld = (path: string) =>
    before && overlapsAny(path, requestedPathsOf(before.spec)) && successorAt(tx, before, path);
  const paths = gainedPaths(before, newWriter.spec).filter((path) => !isWithheld(path));
  return takeOver(tx, newWriter, paths, targetSpecsOf(tx, stackOfSpec(newWriter.spec)));
}

/** The service that holds a path which `service` has yielded. */
export function successorAt(view: StoreView, service: Service, path: string): Service | undefined {
  if (!overlapsAny(path, service.handover?.yielded ?? [])) return undefined;
  return otherServicesInStack(view, service).find((other) =>
    overlapsOnNodes(view.all("node"), path, heldPathsOf(other)),
  );
}

/** Marks the paths as yielded, which blocks the service's tasks that write to them. */
export function yieldPaths(tx: Transaction, service: Service, paths: readonly string[]): void {
  const { yielded: before = [], awaitedServiceIds = [] } = service.handover ?? {};
  if (paths.every((path) => before.includes(path))) return;
  const possible = possiblePathsOf(tx, service);
  const yielded = [...new Set([...before.filter((path) => overlapsAny(path, possible)), ...paths])];
  tx.update("service", { ...service, handover: { yielded, awaitedServiceIds } });
}

/** The other services of the same stack. Services of other stacks are never made to yield. */
export function otherServicesInStack(view: StoreView, { id, spec }: NewWriter): Service[] {
  return [...view.all("service")].filter(
    (other) =>
      other.id !== id && !other.pendingDelete && stackOfSpec(other.spec) === stackOfSpec(spec),
  );
}

/**
 * The paths that a service writes to under its target spec. Includes volumes into which its anonymous volumes were
 * migrated, unless the current release removes their mounts.
 */
export function pathsToKeep(view: StoreView, service: Service, targets: TargetSpecs): string[] {
  const targetSpec = targets.has(service.id) ? targets.get(service.id) : service.spec;
  // Only a service with managed volumes (`kept`) has mounts that their data migrates into.
  const destinations = service.kept
    ? destinationsInUse(view, { ...service, spec: targetSpec ?? null }).map(({ name }) => name)
    : [];
  const [release] =
    destinations.length > 0 ? storedReleasesOf(view, stackOfSpec(service.spec)) : [];
  const before = release?.steps.find(({ serviceId }) => serviceId === service.id)?.before;
  return [
    ...requestedPathsOf(targetSpec),
    ...destinations.filter(
      (name) => !overlapsAny(name, writablePathsOf(taskStorageSpecOf(before))),
    ),
  ];
}

// Includes the paths of older specs, since an update may roll back or restart an old task.
function possiblePathsOf(view: StoreView, { id, spec, previousSpec }: Service): string[] {
  const byVersion = new Map(view.tasksOfService(id).map((task) => [task.specVersion?.index, task]));
  const writers: TaskStorageSpec[] = [
    taskStorageSpecOf(spec),
    taskStorageSpecOf(previousSpec),
    ...byVersion.values(),
  ];
  return writers.flatMap(writablePathsOf);
}

// Whether the task belongs to another stack, and already shares the volume with a running task of the new writer's
// stack. That sharing continues, so the new writer need not wait for the task.
function alreadySharesWithStack(
  view: StoreView,
  task: Task,
  newWriter: NewWriter,
  path: string,
): boolean {
  const [name = ""] = path.split("/");
  const isHostPath = name === "";
  if (isHostPath) return false;
  return otherServicesInStack(view, newWriter)
    .flatMap(({ id }) => view.tasksOfService(id))
    .some(
      (stackTask) =>
        stackTask.status?.state === "RUNNING" &&
        isForeignUserOf(task, stackTask, name) &&
        overlapsAny(path, writablePathsOf(stackTask)),
    );
}

function isLeaving(service: Service | undefined): boolean {
  return (
    service === undefined || service.pendingDelete || Boolean(service.handover?.yielded.length)
  );
}
