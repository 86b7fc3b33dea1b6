import type { Run } from "../../../../gen/skep/Run.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { isOpen, runsOf } from "../../../../model/runs/run-history.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Entry } from "../../model/entry.ts";
import { aboutService, hostOf } from "./about.ts";

/** A run that is first recorded this long after its end has ended under a leader that recorded no runs. */
const lateRecordMs = 60_000;

/** Journal entries for the runs that ended in one Raft log entry. One-off commands have the entry of their request. */
export function* runEntries(
  events: readonly StoreEvent[],
  view: StoreView,
  atMs: number,
): Generator<Entry> {
  for (const { table, kind, object: service, previous } of events) {
    if (table !== "service" || kind !== "update" || previous === undefined) continue;
    for (const run of runsOf(service)) {
      if (run.oneOff || !hasJustEnded(run, service, previous)) continue;
      const nodeId = run.tasks.at(-1)?.nodeId;
      yield {
        ...aboutService(service.spec),
        id: `run/${view.index}/${service.id.slice(0, 6)}/${run.id}`,
        atMs,
        node: nodeId && hostOf(view, nodeId),
        fact: {
          type: "run",
          tookMs: timestampMs(run.endedAt) - timestampMs(run.createdAt),
          error: run.stopReason || run.error || undefined,
        },
      };
    }
  }
}

function hasJustEnded(run: Run, service: Service, previous: Service): boolean {
  if (isOpen(run)) return false;
  const before = runsOf(previous).find(({ id }) => id === run.id);
  if (before) return before.outcome !== run.outcome;
  return timestampMs(service.meta?.updatedAt) - timestampMs(run.endedAt) < lateRecordMs;
}
