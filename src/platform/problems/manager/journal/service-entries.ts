import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../../../gen/skep/Service.ts";
import { shownImageOf } from "../../../../model/images/followed-tag.ts";
import { failureKey } from "../../../../model/memory-kills.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { writtenVersionOf } from "../../../../model/specs/spec-history.ts";
import { timestampMs } from "../../../../model/time.ts";
import { versionOf } from "../../../../store/objects.ts";
import { type Entry, type JournalEvent, removalId, specEntryId } from "../../model/entry.ts";
import { aboutService } from "./about.ts";

/** Journal entries for the service's failures that are new since `before`. Omits log lines. */
export function failureEntries(service: Service, before?: Service): Entry[] {
  if (service.pendingDelete || !service.failures) return [];
  const known = new Set(before?.failures?.records.map(failureKey));
  return service.failures.records
    .map((failure) => ({ ...failure, key: failureKey(failure) }))
    .filter(({ key }) => !known.has(key))
    .map(({ key, taskName, hostname, at, cause, count, isKill }) => ({
      ...aboutService(service.spec),
      id: `failure/${key}`,
      atMs: timestampMs(at),
      node: hostname,
      fact: { type: "failure", task: taskName, cause, count, ...(isKill && { isKill }) },
    }));
}

/**
 * Journal entries for a service write that was not part of a release. They name no user. The API request's audit entry
 * normally replaces them, unless the manager that handled the request has been lost.
 */
export function serviceWriteEntries(
  service: Service | undefined,
  before: Service | undefined,
  atMs: number,
): Entry[] {
  const subject = before ?? service;
  if (subject === undefined || subject.pendingDelete) return [];
  const entry = (id: string, fact: JournalEvent) => [
    { ...aboutService(subject.spec), id, atMs, fact },
  ];
  if (before === undefined)
    return entry(specEntryId(subject.id, "created"), {
      type: "spec",
      action: "created",
      changes: [],
    });
  if (service === undefined || service.pendingDelete)
    return entry(removalId(subject.id), { type: "spec", action: "removed", changes: [] });
  const id = `${versionOf(service)}/${service.id}`;
  const latestScaling = service.autoscale?.changes[0];
  if (latestScaling && !isDeepStrictEqual(latestScaling, before.autoscale?.changes[0])) {
    const { from, to, reason } = latestScaling;
    return entry(id, { type: "autoscale", from, to, reason });
  }
  if (hasUpdateFailed(service, before))
    return entry(id, { type: "update-failed", message: service.updateStatus?.message ?? "" });
  if (writtenVersionOf(service) === writtenVersionOf(before)) return [];
  if (sameServiceSpec(service.spec, before.spec)) return [];
  const changes = Object.entries(mainFields)
    .map(([field, read]) => [field, read(before), read(service)] as const)
    .filter(([, from, to]) => from !== to);
  const fact = { type: "spec", action: "updated", changes } as const;
  return entry(specEntryId(service.id, writtenVersionOf(before)), fact);
}

const mainFields = {
  Image: ({ spec }: Service) => shownImageOf(spec?.task?.container),
  Replicas: ({ spec }: Service) => String(spec?.replicated?.replicas ?? ""),
};

// A pause or rollback requested by a user names no failed task, and is not a failure.
function hasUpdateFailed({ updateStatus: status }: Service, before: Service): boolean {
  if (!status?.reason?.taskId || status.state === before.updateStatus?.state) return false;
  return ["UPDATE_PAUSED", "ROLLBACK_STARTED", "ROLLBACK_PAUSED"].includes(status.state);
}
