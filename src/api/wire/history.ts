// The swarm's past: curves, the journal, and the timeline that joins them. None of this is part of Docker's API.
// All times, also `since` and `until` in queries, are seconds since 1970 and may have a fraction.
import type { Measure, SubjectKind } from "../syntax/measures.ts";
import type { CurveJson } from "./metrics.ts";

/** What curves are kept of. It is known by its name, so its past can be read after its removal. */
export interface SubjectJson {
  readonly Kind: SubjectKind;
  /** A service's or volume's name, a node's hostname, or a route's host and path. */
  readonly Name: string;
  /** "" for nodes, and for what belongs to no stack. */
  readonly Stack: string;
  /** The names of the services that a volume or route belongs to. */
  readonly Services: readonly string[];
  /** The hostnames of the nodes that a service ran on, or a volume lay on, in the range of time. */
  readonly Nodes: readonly string[];
}

/** The mean and the highest value of each step. For a measure that counts, `Mean` has the step's sum. */
export interface MeanAndPeakJson {
  readonly Mean: CurveJson;
  readonly Peak: CurveJson;
}

export interface SubjectCurvesJson extends SubjectJson {
  /** A measure without any value in the range is absent. */
  readonly Curves: Readonly<Partial<Record<Measure, MeanAndPeakJson>>>;
}

/**
 * The answer to GET /swarm/curves, by default for the last hour, in at most `points` steps. `kind` and `measures` (both
 * lists with commas), `name` and `stack` restrict it. `service` selects a service with its volumes and routes, and `node`
 * a node with the services and volumes while they were on it.
 */
export interface CurvesJson {
  readonly StepSeconds: number;
  /** The start of each step of the range, oldest first, also where nothing was measured. */
  readonly Times: readonly number[];
  /** Ordered by kind, name and stack. */
  readonly Subjects: readonly SubjectCurvesJson[];
  readonly OmittedSubjects: number;
  /** Set if subjects did not fit. The same query with this as `after` gives the next ones. */
  readonly Next?: string;
}

export type JournalKind =
  | "release"
  | "change"
  | "restore"
  | "failure"
  | "job"
  | "node"
  | "election"
  | "problem";

export interface JournalEntryJson {
  readonly Time: number;
  readonly Kind: JournalKind;
  /** What happened, as a sentence that names the thing. It may contain users' text. */
  readonly Text: string;
  /** Who did it; "" if the swarm did it by itself. */
  readonly User: string;
  /** What it concerns, by name. Each may be empty. */
  readonly Stack: string;
  readonly Services: readonly string[];
  readonly Node: string;
  readonly Volume: string;
  /** Whether something went wrong, such as a failed run or the beginning of a problem. */
  readonly IsFault: boolean;
  /** Set if it has happened several times in a row: how often, and when last. `Text` says that too. */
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

/** The answer to GET /swarm/journal. `stack`, `service`, `node`, `volume`, `kind` and `limit` restrict it. */
export interface JournalJson {
  /** Oldest first. */
  readonly Entries: readonly JournalEntryJson[];
  /** Whether the range has earlier entries, which did not fit. */
  readonly HasEarlier: boolean;
}

/** A time in which a figure was outside its usual range. */
export interface UnusualJson {
  readonly Subject: SubjectJson;
  readonly Measure: Measure;
  readonly From: number;
  /** Null if it lasted until the end of the range. */
  readonly To: number | null;
  /** Set if the measurements ended at `To`, so that it may have lasted. */
  readonly IsCutOff?: boolean;
  /** Null if the figure has been that high for as long as it is known. */
  readonly Usual: number | null;
  /** The value farthest from the usual one, and its time. For a measure that counts, the sum. */
  readonly Extreme: number;
  readonly ExtremeAt: number;
}

/** A time without measurements of a node, or of any node if `Node` is "". */
export interface GapJson {
  readonly Node: string;
  readonly From: number;
  /** Null if it lasted until the end of the range. */
  readonly To: number | null;
}

/** The answer to GET /swarm/timeline. `stack`, `service` or `node` restrict it to what can have affected them. */
export interface TimelineJson extends JournalJson {
  /** How exact the times of figures and gaps are. */
  readonly StepSeconds: number;
  readonly Unusual: readonly UnusualJson[];
  readonly OmittedUnusual: number;
  readonly Gaps: readonly GapJson[];
}
