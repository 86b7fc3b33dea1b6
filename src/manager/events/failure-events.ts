import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../gen/skep/Service.ts";
import type { WatchMessage } from "../../gen/skep/WatchMessage.ts";
import { failureKey } from "../../model/memory-kills.ts";
import type { StoreEvent } from "../../store/objects.ts";

/** An event for each recorded failure of the service that `before` lacks. Log lines are left to `ListFailures`. */
export function failureEvents(service: Service, before?: Service): WatchMessage[] {
  const known = new Set(before?.failures?.records.map(failureKey));
  const records = service.pendingDelete ? [] : (service.failures?.records ?? []);
  return records
    .filter((failure) => !known.has(failureKey(failure)))
    .map((failure) => ({
      action: "fail",
      object: "service",
      id: service.id,
      attributes: {
        name: service.spec?.annotations?.name ?? "",
        cause: failure.cause,
        count: String(failure.count),
        image: failure.image,
        node: failure.hostname,
        task: failure.taskName,
        "task.id": failure.taskId,
        ...(failure.isKill && { kills: String(failure.memoryKills) }),
      },
      time: failure.at,
    }));
}

/** Whether the change has only recorded failures, which is no update of the service to its users. */
export function onlyRecordsFailures(event: StoreEvent): boolean {
  if (event.table !== "service" || event.kind !== "update" || !event.previous) return false;
  const { object, previous } = event;
  const lastKey = ({ failures }: Service) => failures?.records.map(failureKey).at(-1);
  if (lastKey(object) === lastKey(previous)) return false;
  const rest = (service: Service) => [
    service.specVersion,
    service.updateStatus,
    service.pendingDelete,
  ];
  return isDeepStrictEqual(rest(object), rest(previous));
}
