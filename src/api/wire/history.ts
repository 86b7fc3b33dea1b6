// The swarm's history: time series ("curves" in the API), the event journal, and the timeline that combines both. None
// of this is part of Docker's API. All times, including `since` and `until` in queries, are Unix seconds and may be
// fractional.
import type { MetricName, SubjectKind } from "../syntax/metric-definitions.ts";
import type { TimeSeriesJson } from "./metrics.ts";

/** An object that has time series. It is identified by name, so its history remains readable after its removal. */
export interface SubjectJson {
  readonly Kind: SubjectKind;
  /** A service's or volume's name, a node's hostname, or a route's host and path. */
  readonly Name: string;
  /** "" for nodes and for objects outside any stack. */
  readonly Stack: string;
  /** The names of the services that a volume or route belongs to. */
  readonly Services: readonly string[];
  /** The hostnames of the nodes that hosted the service or volume during the time range. */
  readonly Nodes: readonly string[];
}

/** The mean and maximum of each step. For a metric with the unit "count", `Mean` is the step's sum. */
export interface MeanAndPeakJson {
  readonly Mean: TimeSeriesJson;
  readonly Peak: TimeSeriesJson;
}

export interface SubjectTimeSeriesJson extends SubjectJson {
  /** Metrics without any value in the range are omitted. */
  readonly Curves: Readonly<Partial<Record<MetricName, MeanAndPeakJson>>>;
}

/**
 * The response of GET /swarm/curves: at most `points` steps, by default for the last hour. The filters are `kind` and
 * `measures` (comma-separated), `name` and `stack`. `service` selects a service with its volumes and routes. `node`
 * selects a node, with the services and volumes for the time that it hosted them.
 */
export interface TimeSeriesResponseJson {
  readonly StepSeconds: number;
  /** The start of each step of the range, oldest first, also where nothing was measured. */
  readonly Times: readonly number[];
  /** Ordered by kind, name and stack. */
  readonly Subjects: readonly SubjectTimeSeriesJson[];
  readonly OmittedSubjects: number;
  /** A pagination cursor, set if subjects were omitted. Pass it as `after` to get the next page. */
  readonly Next?: string;
}

export type JournalKind =
  "release" | "change" | "backup" | "restore" | "failure" | "job" | "node" | "election" | "problem";

export interface JournalEntryJson {
  readonly Time: number;
  readonly Kind: JournalKind;
  /** A sentence that describes the event and names the object. May contain user-supplied text. */
  readonly Text: string;
  /** Who did it; "" if the swarm did it by itself. */
  readonly User: string;
  /** The names of the affected objects. Each may be empty. */
  readonly Stack: string;
  readonly Services: readonly string[];
  readonly Node: string;
  readonly Volume: string;
  /** Whether something went wrong, such as a failed run or the beginning of a problem. */
  readonly IsFault: boolean;
  /** For consecutive repeats of the event: their count and the time of the last. `Text` mentions both too. */
  readonly Count?: number;
  readonly LastTime?: number;
  /** How long a job's run or a release has taken. */
  readonly Seconds?: number;
}

/** An entry must match all of these. Objects are given by their names. */
export type JournalQuery = {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  readonly stack?: string | undefined;
  readonly service?: string | undefined;
  readonly node?: string | undefined;
  readonly volume?: string | undefined;
  /** Kinds, separated by commas. With "job" alone, each run has its own entry. */
  readonly kind?: string | undefined;
  readonly limit?: number | undefined;
};

/** The response of GET /swarm/journal. `stack`, `service`, `node`, `volume`, `kind` and `limit` restrict it. */
export interface JournalJson {
  /** Oldest first. */
  readonly Entries: readonly JournalEntryJson[];
  /** Whether the range has earlier entries, which did not fit. */
  readonly HasEarlier: boolean;
}

/** An anomaly: a period in which a metric was outside its usual range. */
export interface AnomalyJson {
  readonly Subject: SubjectJson;
  readonly Measure: MetricName;
  readonly From: number;
  /** Null if it lasted until the end of the range. */
  readonly To: number | null;
  /** Set if the samples end at `To`, so the anomaly may have lasted longer. */
  readonly IsCutOff?: boolean;
  /** The baseline value. Null if the metric has been this high throughout its recorded history. */
  readonly Usual: number | null;
  /** The value farthest from the baseline, and its time. For a "count" metric, the sum. */
  readonly Extreme: number;
  readonly ExtremeAt: number;
}

/** A period without samples from a node, or from all nodes if `Node` is "". */
export interface GapJson {
  readonly Node: string;
  readonly From: number;
  /** Null if it lasted until the end of the range. */
  readonly To: number | null;
}

/**
 * The response of GET /swarm/timeline. `stack`, `service` or `node` filter it to what may have affected that object.
 */
export interface TimelineJson extends JournalJson {
  /** The time resolution of anomalies and gaps. */
  readonly StepSeconds: number;
  readonly Unusual: readonly AnomalyJson[];
  readonly OmittedUnusual: number;
  readonly Gaps: readonly GapJson[];
}
