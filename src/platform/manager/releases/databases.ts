import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { isPrepared } from "../../../manager/orchestrator/handover/handover.ts";
import {
  earliestProofMs,
  slotHealthOf,
} from "../../../manager/orchestrator/revisions/slot-health.ts";
import { isDatabase, withDatabaseClassification } from "../../../model/database.ts";
import { healthTimeMs } from "../../../model/health-time.ts";
import { hasSucceeded, releasesOf } from "../../../model/releases.ts";
import { withDatabaseImageOf } from "../../../model/specs/database-image.ts";
import { stableSpecOf } from "../../../model/specs/revisions.ts";
import { timestampMs } from "../../../model/time.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { desiredSlots } from "../service-health/desired-slots.ts";
import { attemptsMax } from "../service-health/rollout.ts";
import type { Content } from "./content.ts";
import { serviceOfStep } from "./evaluate-step.ts";
import { lastRunOf } from "./last-run.ts";

// A database that has run with a newer image may have upgraded its data files. It therefore keeps that image when a
// release (a deploy of the stack) is undone or rolled back.

/** Without a health check, a server may take this long to find that it cannot read its files. */
const uncheckedStartMs = 30_000;

/** Classifies the specs of a release. `restored` are the steps of the release that a rollback restores. */
export function withClassifiedSpecs(
  view: StoreView,
  content: Content,
  restored: readonly ReleaseStep[],
): Content {
  const services = content.services.map((step) => {
    const running = view.byName("service", step.name)?.spec;
    const earlier = restored.find(({ name }) => name === step.name)?.spec;
    return { ...step, spec: step.spec && withDatabaseClassification(step.spec, running, earlier) };
  });
  return { ...content, services };
}

/** Adjusts a rollback so that databases keep their current images, with a warning for each. */
export function withoutDowngrades(
  view: StoreView,
  content: Content,
  { stack, isRollback, rollbackTo: requestedNumber, rollbackOptions }: CreateReleaseRequest,
  nowMs: number,
): { readonly content: Content; readonly warnings: string[] } {
  const warnings: string[] = [];
  if (!isRollback || rollbackOptions?.allowsDowngrade) return { content, warnings };
  const releases = releasesOf(view, stack).filter(hasSucceeded);
  const suggestedNumber = requestedNumber || oldestReleaseWith(content, releases)?.number;
  const services = content.services.map((step) => {
    const service = view.byName("service", step.name);
    const lastReleasedSpec = () =>
      releases.flatMap(({ steps }) => steps).find(({ name, spec }) => spec && name === step.name)
        ?.spec;
    const newer = service ? specThatRan(view, service, nowMs) : lastReleasedSpec();
    // Returns the same object if there is no database image to keep.
    const spec = step.spec && withDatabaseImageOf(step.spec, newer ?? null, [...view.all("node")]);
    if (spec === step.spec) return step;
    warnings.push(
      `${retainedImageText(spec)}; \`skep rollback ${stack} --to ${suggestedNumber} --allow-downgrade\` restores the earlier image too`,
    );
    return { ...step, spec, buildKey: "" };
  });
  return { content: { ...content, services }, warnings };
}

/** The spec to restore when a step is undone. */
export function undoTargetOf(
  view: StoreView,
  service: Service,
  before: ServiceSpec,
  nowMs: number,
): ServiceSpec {
  const spec = withDatabaseImageOf(before, service.spec, [...view.all("node")]);
  return spec !== before && hasSuccessfulSlot(view, service, nowMs) ? spec : before;
}

/** Until when undoing a step waits to see whether the database's new image runs. 0 if there is no need to wait. */
export function upgradeDecidedAtMs(
  view: StoreView,
  release: Release,
  step: ReleaseStep,
  nowMs: number,
): number {
  const service = step.action === "STEP_UPDATE" ? serviceOfStep(view, step) : undefined;
  if (!service || !step.before) return 0;
  const changesDatabaseImage =
    withDatabaseImageOf(step.before, service.spec, [...view.all("node")]) !== step.before;
  if (!changesDatabaseImage) return 0;
  const { slots } = desiredSlots(view, service);
  // A prepared task has reached the state READY, so its node has the new image and can start it at any moment.
  const hasStarted = slots.some(({ clean: upToDateTasks }) =>
    upToDateTasks.some((task) => task.desiredState === "RUNNING" && isPrepared(task)),
  );
  const keepsFailing = slots
    .map(slotHealthOf(service, nowMs))
    .some(({ failures }) => failures >= attemptsMax);
  if (!hasStarted || keepsFailing) return 0;
  // The earliest time at which a new task can have run for long enough to count as working.
  const provenAtMs = earliestProofMs(service, slots, nowMs);
  const decidedAtMs = hasHealthCheck(service)
    ? provenAtMs
    : Math.max(provenAtMs, lastRunOf(view, service).upAtMs + uncheckedStartMs);
  const deadlineMs = timestampMs(release.failure?.at) + uncheckedStartMs + release.timeoutMs;
  return Math.min(decidedAtMs, deadlineMs);
}

export function retainedImageText(spec: ServiceSpec | null): string {
  const image = spec?.task?.container?.image.replace(/(@sha256:\w{12})\w+/, "$1…");
  return `database ${spec?.annotations?.name} keeps the image ${image}, because the earlier one may not read its files`;
}

/**
 * The oldest retained release with the content that a rollback restores. The deploy that first had the content may have
 * been pruned, but the rollback's own target always matches.
 */
function oldestReleaseWith(
  { rollbackTo: restoredDeploy }: Content,
  newestFirst: readonly Release[],
): Release | undefined {
  // A rollback release has the content of the deploy that it restored. For a deploy, `rollbackTo` is 0.
  const originalDeployOf = (release: Release) => release.rollbackTo || release.number;
  return newestFirst.findLast((release) => originalDeployOf(release) === restoredDeploy);
}

/**
 * The newest spec with which the database has actually run, and may have upgraded its files. Null for other services.
 */
function specThatRan(view: StoreView, service: Service, nowMs: number): ServiceSpec | null {
  if (!isDatabase(service.spec)) return null;
  if (hasSuccessfulSlot(view, service, nowMs)) return service.spec;
  return stableSpecOf(service);
}

function hasHealthCheck({ spec }: Service): boolean {
  return healthTimeMs(spec?.task ?? null) > 0;
}

/** Whether some slot has run the current spec for long enough to trust it, or for any time without a failure. */
function hasSuccessfulSlot(view: StoreView, service: Service, nowMs: number): boolean {
  return desiredSlots(view, service)
    .slots.map(slotHealthOf(service, nowMs))
    .some(
      ({ state, failures, longestRunMs }) =>
        state === "proven" || (longestRunMs > 0 && failures === 0),
    );
}
