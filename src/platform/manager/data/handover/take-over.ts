import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import { heldPathsOf } from "../../../../model/handover/bars.ts";
import {
  pathsOf,
  type Writer,
  wantedPathsOf,
  writerOf,
} from "../../../../model/handover/storages.ts";
import { overlapsOnNodes } from "../../../../model/host-paths/locations.ts";
import { destinationsInUse } from "../../../../model/managed/records.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { isForeignUserOf } from "../../../../model/volumes/foreign-task.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { type Goals, goalsOf } from "./goals.ts";

/** A service with its new spec. It need not be stored yet. */
type NewWriter = Pick<Service, "id" | "spec" | "handover">;

/** Pure: the paths that a service begins to write with a spec. */
export function gainedPaths(service: Service | undefined, spec: ServiceSpec | null): string[] {
  const held = heldPathsOf(service);
  return wantedPathsOf(spec).filter(
    (path) => !held.some((folder) => path === folder || path.startsWith(`${folder}/`)),
  );
}

/**
 * Makes the services of the new writer's stack yield those of the paths that they no longer want, or will not want with their
 * goals. Returns what the new writer must store so that its tasks wait for theirs.
 */
export function takeOver(
  tx: Transaction,
  newWriter: NewWriter,
  paths: readonly string[],
  goals: Goals = new Map(),
): Pick<Service, "handover"> {
  if (paths.length === 0) return {};
  const nodes = [...tx.all("node")];
  for (const other of otherServicesInStack(tx, newWriter)) {
    const wanted = pathsToKeep(tx, other, goals);
    const possible = possiblePathsOf(tx, other);
    const yieldedPaths = paths.filter(
      (path) => overlapsAny(path, possible) && !overlapsAny(path, wanted),
    );
    const underOtherNames = possible.filter(
      (path) =>
        !overlapsAny(path, paths) &&
        overlapsOnNodes(nodes, path, paths) &&
        !overlapsOnNodes(nodes, path, wanted),
    );
    yieldPaths(tx, other, [...yieldedPaths, ...underOtherNames]);
  }
  // A service is gone before its tasks if their node is down, so this iterates over the tasks.
  const awaited = new Set<string>();
  const all = wantedPathsOf(newWriter.spec);
  for (const task of tx.all("task")) {
    const { serviceId, spec } = task;
    if (!spec?.container?.mounts.length || !mayStillRun(task)) continue;
    if (serviceId === "" || serviceId === newWriter.id || awaited.has(serviceId)) continue;
    const concerned = newWriter.handover?.awaitedServiceIds.includes(serviceId) ? all : paths;
    const ownNode = nodes.filter(({ id }) => id === task.nodeId);
    const written = pathsOf(task).filter((path) => overlapsOnNodes(ownNode, path, concerned));
    if (written.some((path) => !isBesideOwner(tx, task, newWriter, path))) awaited.add(serviceId);
  }
  const awaitedServiceIds = [...awaited].filter((id) => isLeaving(tx.get("service", id)));
  const yielded = (newWriter.handover?.yielded ?? []).filter((path) => !overlapsAny(path, paths));
  const isNeeded = Boolean(newWriter.handover) || awaitedServiceIds.length > 0;
  return isNeeded ? { handover: { yielded, awaitedServiceIds } } : {};
}

/**
 * Like `takeOver`, for a change of one service. While another service holds what this one has yielded, only a spec that
 * adds the mount asks for two writers. Scaling the service does not.
 */
export function takeOverAlone(
  tx: Transaction,
  newWriter: NewWriter,
  before?: Service,
): Pick<Service, "handover"> {
  const isWithheld = (path: string) =>
    before && overlapsAny(path, wantedPathsOf(before.spec)) && successorAt(tx, before, path);
  const paths = gainedPaths(before, newWriter.spec).filter((path) => !isWithheld(path));
  return takeOver(tx, newWriter, paths, goalsOf(tx, stackOfSpec(newWriter.spec)));
}

/** Pure: the service that holds a path which this one has yielded. */
export function successorAt(view: StoreView, service: Service, path: string): Service | undefined {
  if (!overlapsAny(path, service.handover?.yielded ?? [])) return undefined;
  return otherServicesInStack(view, service).find((other) =>
    overlapsOnNodes(view.all("node"), path, heldPathsOf(other)),
  );
}

/** Bars the tasks of the service that write one of the paths. */
export function yieldPaths(tx: Transaction, service: Service, paths: readonly string[]): void {
  const { yielded: before = [], awaitedServiceIds = [] } = service.handover ?? {};
  if (paths.every((path) => before.includes(path))) return;
  const possible = possiblePathsOf(tx, service);
  const yielded = [...new Set([...before.filter((path) => overlapsAny(path, possible)), ...paths])];
  tx.update("service", { ...service, handover: { yielded, awaitedServiceIds } });
}

/** The other services of the same stack. No service makes one of another stack yield. */
export function otherServicesInStack(view: StoreView, { id, spec }: NewWriter): Service[] {
  return [...view.all("service")].filter(
    (other) =>
      other.id !== id && !other.pendingDelete && stackOfSpec(other.spec) === stackOfSpec(spec),
  );
}

/** Pure: what a service writes with its goal. That includes volumes into which its anonymous data has moved,
 * unless the running release removes their mounts. */
export function pathsToKeep(view: StoreView, service: Service, goals: Goals): string[] {
  const goal = goals.has(service.id) ? goals.get(service.id) : service.spec;
  const destinations = service.kept
    ? destinationsInUse(view, { ...service, spec: goal ?? null }).map(({ name }) => name)
    : [];
  const [release] = destinations.length > 0 ? releasesOf(view, stackOfSpec(service.spec)) : [];
  const before = release?.steps.find(({ serviceId }) => serviceId === service.id)?.before;
  return [
    ...wantedPathsOf(goal),
    ...destinations.filter((name) => !overlapsAny(name, pathsOf(writerOf(before)))),
  ];
}

// An update may roll back, or restart an old task with its own spec.
function possiblePathsOf(view: StoreView, { id, spec, previousSpec }: Service): string[] {
  const byVersion = new Map(view.tasksOfService(id).map((task) => [task.specVersion?.index, task]));
  const writers: Writer[] = [writerOf(spec), writerOf(previousSpec), ...byVersion.values()];
  return writers.flatMap(pathsOf);
}

// A task of another stack that already shares the volume with this one keeps doing so, and need not be awaited.
function isBesideOwner(view: StoreView, task: Task, newWriter: NewWriter, path: string): boolean {
  const [name = ""] = path.split("/");
  return otherServicesInStack(view, newWriter)
    .flatMap(({ id }) => view.tasksOfService(id))
    .some(
      (own) =>
        own.status?.state === "RUNNING" &&
        name !== "" &&
        isForeignUserOf(task, own, name) &&
        overlapsAny(path, pathsOf(own)),
    );
}

function isLeaving(service: Service | undefined): boolean {
  return (
    service === undefined || service.pendingDelete || Boolean(service.handover?.yielded.length)
  );
}
