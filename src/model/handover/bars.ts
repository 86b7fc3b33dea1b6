import { overlapsAny } from "../../api/syntax/storage-path.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { namesOf, pathsOf, storagesOf, type Writer, writerOf } from "./storages.ts";

type FormerWriter = Pick<Service, "spec" | "handover">;

/** A path that the task would write, although its service has yielded it to another. */
export function barringPathOf({ handover }: FormerWriter, task: Writer): string | undefined {
  if (!handover?.yielded.length) return undefined;
  return pathsOf(task).find((path) => overlapsAny(path, handover.yielded));
}

/** Whether a task must not run for that reason; by default one with the service's present spec. */
export function isBarred(service: FormerWriter, task: Writer = writerOf(service.spec)): boolean {
  return barringPathOf(service, task) !== undefined;
}

/** The paths that the service asks to write, and has not yielded. */
export function heldPathsOf(service: Service | undefined): string[] {
  if (service === undefined || service.pendingDelete) return [];
  const yielded = service.handover?.yielded ?? [];
  if (service.spec?.replicated?.replicas === 0) return [];
  return storagesOf(writerOf(service.spec))
    .map(namesOf)
    .flatMap((names) => (names.some((name) => overlapsAny(name, yielded)) ? [] : names));
}
