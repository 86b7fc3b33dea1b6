import type { SubjectKind } from "../../../api/syntax/metric-definitions.ts";
import type { TimeSeriesResponseJson } from "../../../api/wire/history.ts";
import { api } from "../api/daemon.ts";
import type { Period } from "../navigation/range.ts";
import { lastHourTimeSeries } from "./last-hour.ts";

/** Selects the services, nodes, volumes or routes whose time series a card shows. */
export interface TimeSeriesSource {
  readonly kind?: SubjectKind;
  readonly name?: string;
  readonly stack?: string;
  /** Only include objects that have been on the node with this hostname. */
  readonly node?: string;
  /** The ID of a task whose one-hour history is shown instead. */
  readonly task?: string;
}

/** The number of data points to request: about one for every two pixels of a chart. */
const points = 200;

export async function readTimeSeries({
  task,
  ...query
}: TimeSeriesSource & Period & { readonly measures: string }): Promise<
  TimeSeriesResponseJson & { readonly note?: string }
> {
  if (task === undefined) return await api.swarm.timeSeries({ ...query, points });
  return {
    ...lastHourTimeSeries(await api.tasks.metrics(task), query.kind ?? "service", query),
    note: "A single task's metrics reach back one hour.",
  };
}
