import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../gen/skep/Service.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import { failureKey } from "../../model/memory-kills.ts";
import { nameOf } from "../../model/object-name.ts";
import { stackOfSpec } from "../../model/releases.ts";
import type { StoreEvent } from "../../store/objects.ts";

/** Returns an event for each failure recorded since `before`. Log lines are omitted; `ListFailures` returns those. */
export function failureEvents(service: Service, before?: Service): WatchMessage[] {
  const known = new Set(before?.failures?.records.map(failureKey));
  const records = service.pendingDelete ? [] : (service.failures?.records ?? []);
  const stack = stackOfSpec(service.spec);
  return records
    .filter((failure) => !known.has(failureKey(failure)))
    .map((failure) => ({
      action: "fail",
      object: "service",
      id: service.id,
      attributes: {
        name: nameOf(service),
        cause: failure.cause,
        count: String(failure.count),
        image: failure.image,
        node: failure.hostname,
        task: failure.taskName,
        "task.id": failure.taskId,
        ...(failure.isKill && { kills: String(failure.memoryKills) }),
      },
      time: failure.at,
      ...(stack && { stack }),
    }));
}

/** Whether the change only records task failures, and so should not be shown as a service update. */
export function onlyRecordsFailures(event: StoreEvent): boolean {
  if (event.table !== "service" || event.kind !== "update" || !event.previous) return false;
  const { object, previous } = event;
  const lastKey = ({ failures }: Service) => failures?.records.map(failureKey).at(-1);
  if (lastKey(object) === lastKey(previous)) return false;
  const visibleFields = (service: Service) => [
    service.specVersion,
    service.updateStatus,
    service.pendingDelete,
  ];
  return isDeepStrictEqual(visibleFields(object), visibleFields(previous));
}
