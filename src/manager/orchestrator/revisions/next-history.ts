import { routesIn } from "../../../api/syntax/service-labels.ts";
import type { Revision } from "../../../gen/skep/Revision.ts";
import type { RevisionHistory } from "../../../gen/skep/RevisionHistory.ts";
import type { Scaling } from "../../../gen/skep/Scaling.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { autoscalePolicyOf } from "../../../model/autoscale.ts";
import { newRevision } from "../../../model/specs/new-revision.ts";
import {
  currentRevisionOf,
  revisionHistoryOf,
  revisionsWithSpecs,
} from "../../../model/specs/revisions.ts";
import {
  sameEndpoint,
  sameRevision,
  sameRuntimeSpec,
  sameTaskRequirements,
} from "../../../model/specs/same-specs.ts";
import { toTimestamp } from "../../../model/time.ts";
import type { RolloutState } from "./outcome.ts";

/** Who writes a spec, and when. */
export interface Authorship extends Partial<Pick<Revision, "author" | "release">> {
  readonly nowMs: number;
}

export type SpecWrite = Authorship & Partial<Pick<Revision, "cause" | "restores">>;

/** The state of the spec that a write replaces. */
export type ReplacedState = Omit<RolloutState, "nextProofMs" | "isSettled" | "scalingOutcome">;

/** The history of a new service. */
export function firstHistory({ nowMs, author = "", release = 0 }: Authorship): RevisionHistory {
  return {
    revisions: [newRevision(1, { createdAt: toTimestamp(nowMs), author, release })],
    lastScaling: null,
    target: 0,
    previous: 0,
    isRestart: false,
    changedContainer: true,
  };
}

/** The history after `spec` is written. Every write adds a revision, except a scaling, a restart or an unchanged spec. */
export function nextHistory(
  service: Service,
  spec: ServiceSpec,
  state: ReplacedState,
  write: SpecWrite,
): RevisionHistory {
  const history = revisionHistoryOf(service);
  const earlier = revisionsWithSpecs(service).slice(0, -1);
  const current = withState(currentRevisionOf(service), state);
  const changedContainer = !sameRuntimeSpec(service.spec?.task, spec.task);
  if (sameRevision(service.spec, spec)) {
    const continuesUpdate =
      state.isRollingOut && !history.isRestart && current.cause === "CAUSE_UPDATE";
    return {
      ...history,
      revisions: [...earlier, current],
      lastScaling: scalingOf(service, spec, state) ?? history.lastScaling,
      isRestart: !continuesUpdate,
      changedContainer,
    };
  }
  const { nowMs, cause = "CAUSE_UPDATE", author = "", release = 0 } = write;
  const isRollback = cause !== "CAUSE_UPDATE";
  const replaced = [
    ...earlier,
    {
      ...current,
      spec: service.spec,
      specVersion: service.specVersion,
      hadBadResponses: state.hasBadResponses && current.outcome !== "REVISION_COMPLETED",
      leftFailing: isRollback && state.isFailing,
    },
  ];
  const restored = isRollback ? findRestored(replaced, spec, write.restores) : undefined;
  const stable = replaced.findLast(({ outcome }) => outcome === "REVISION_COMPLETED");
  const hasProvenTasks = current.outcome === "REVISION_COMPLETED" && replacesNoTask(service, spec);
  // Nobody has asked for the revision that an abandoned rollback brings back, so a failed one stays failed.
  const unproven =
    cause === "CAUSE_ABANDONED_ROLLBACK" && restored?.outcome === "REVISION_FAILED"
      ? restored.outcome
      : "REVISION_OPEN";
  const added = newRevision(current.number + 1, {
    createdAt: toTimestamp(nowMs),
    author,
    release,
    cause,
    restores: restored?.number ?? 0,
    outcome: hasProvenTasks ? "REVISION_COMPLETED" : unproven,
    // If nothing has ever worked, nothing says that the command should keep running.
    expectsExit: (restored ?? stable)?.expectsExit ?? (current.expectsExit || state.isFailing),
  });
  return { ...history, revisions: [...replaced, added], isRestart: false, changedContainer };
}

// A write can come before the outcome was recorded, for example while only an update's delay is left.
function withState(current: Revision, { outcome, exitsCleanly }: ReplacedState): Revision {
  const observed = outcome === "REVISION_COMPLETED" ? exitsCleanly : undefined;
  const servedBeforeExit = observed && current.outcome === outcome && !current.expectsExit;
  return {
    ...current,
    outcome,
    expectsExit: observed ?? current.expectsExit,
    ...(servedBeforeExit && { servedBeforeExit }),
  };
}

function scalingOf(service: Service, spec: ServiceSpec, state: ReplacedState): Scaling | undefined {
  const [from, to] = [service.spec?.replicated?.replicas ?? 0, spec.replicated?.replicas ?? 0];
  if (from === to) return undefined;
  // The autoscaler would overwrite the count that an undo restores.
  const cannotBeUndone =
    state.isFailing || state.isRollingOut || autoscalePolicyOf(spec) !== undefined;
  const outcome = to > from ? "REVISION_OPEN" : "REVISION_COMPLETED";
  return {
    revision: currentRevisionOf(service).number,
    from,
    to,
    outcome: cannotBeUndone ? "REVISION_FAILED" : outcome,
  };
}

// Only `service rollback` names a number. Otherwise several revisions may have the spec, and a completed one is meant.
function findRestored(revisions: readonly Revision[], spec: ServiceSpec, number = 0) {
  const matches = revisions.filter((revision) =>
    number > 0 ? revision.number === number : sameRevision(revision.spec, spec),
  );
  return matches.findLast(({ outcome }) => outcome === "REVISION_COMPLETED") ?? matches.at(-1);
}

/** Whether the service has tasks, and they are the same under `spec`. */
function replacesNoTask({ spec: before }: Service, spec: ServiceSpec): boolean {
  return (
    before?.replicated?.replicas !== 0 &&
    sameTaskRequirements(before?.task, spec.task) &&
    sameEndpoint(before?.endpoint, spec.endpoint) &&
    routesIn(before?.annotations?.labels) === routesIn(spec.annotations?.labels)
  );
}
