import type { Revision } from "../../../gen/skep/Revision.ts";
import type { RevisionOutcome } from "../../../gen/skep/RevisionOutcome.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import {
  currentRevisionOf,
  revisionHistoryOf,
  revisionsWithSpecs,
} from "../../../model/specs/revisions.ts";
import { specHistoryOf } from "../../../model/specs/spec-history.ts";
import { withHistory } from "./rollback-target.ts";

export interface Outcomes {
  readonly outcome: RevisionOutcome;
  readonly scalingOutcome?: RevisionOutcome | undefined;
  readonly exitsCleanly?: boolean | undefined;
}

/** Records the outcomes of the current revision and of its last scaling. Returns `service` itself if it has them. */
export function withOutcomes(service: Service, outcomes: Outcomes): Service {
  const { outcome, scalingOutcome, exitsCleanly } = outcomes;
  const [history, current] = [revisionHistoryOf(service), currentRevisionOf(service)];
  const scaling = history.lastScaling;
  const lastScaling = scaling && { ...scaling, outcome: scalingOutcome ?? scaling.outcome };
  // Exit code 0 shows that the command is meant to end, unless an update has merely tolerated it as a failure.
  const expectsExit =
    current.expectsExit || (exitsCleanly === true && service.updateStatus === null);
  const next =
    current.outcome === "REVISION_COMPLETED" ? current : { ...current, outcome, expectsExit };
  if (next.outcome === current.outcome && lastScaling?.outcome === scaling?.outcome) return service;
  // The outcomes decide whether a rollback undoes the scaling, and affect the target in no other way.
  if (scaling?.revision === current.number) {
    const revisions = [...revisionsWithSpecs(service).slice(0, -1), next];
    return withHistory(service, { ...history, revisions, lastScaling });
  }
  const revisionHistory = { ...history, revisions: history.revisions.with(-1, next) };
  return { ...service, revisionHistory, specHistory: specHistoryOf(service) };
}

/** Marks the revisions that a failed release has made as failed, and chooses the rollback target anew. The current one is left. */
export function withFailedRelease(service: Service, release: number): Service {
  const all = revisionsWithSpecs(service);
  const made = all.slice(0, -1).filter((revision) => revision.release === release);
  if (made.length === 0) return service;
  const revisions = all.map((revision): Revision => {
    if (revision === all.at(-1)) return currentRevisionOf(service);
    return made.includes(revision) ? { ...revision, outcome: "REVISION_FAILED" } : revision;
  });
  return withHistory(service, { ...revisionHistoryOf(service), revisions });
}
