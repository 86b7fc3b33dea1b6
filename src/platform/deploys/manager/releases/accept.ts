import { createHash } from "node:crypto";
import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { ClusterError, invalidArgument, isClusterError } from "../../../../base/errors.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { CreateReleaseResponse } from "../../../../gen/skep/CreateReleaseResponse.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { type FileTable, filesOf, fileTables } from "../../../../manager/common/file-references.ts";
import { isSingleDigestKey } from "../../../../model/images/single-digest-key.ts";
import {
  hasSucceeded,
  isReleaseInProgress,
  releaseId,
  releasesOf,
  storedReleasesOf,
} from "../../../../model/releases.ts";
import { isRouted } from "../../../../model/routes/service-routes.ts";
import { objectCodecs } from "../../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { checkStackEdit } from "../../../storage/manager/handover/check-edit.ts";
import { withRenewals } from "../../../storage/manager/managed/renewals.ts";
import {
  withJoinedFiles,
  withJoinsKept,
  withSharedFiles,
} from "../../../storage/manager/managed/shared-files.ts";
import type { DuplicateVolume } from "../../../storage/manager/volumes/spec-warnings.ts";
import { withCurrentContent } from "../../../variables/manager/based-request.ts";
import { withEarlierInputs } from "../../../variables/manager/earlier-inputs.ts";
import {
  admitInputs,
  storeChangedVariables,
  withInputsOf,
} from "../../../variables/manager/release-inputs.ts";
import { checkRevision } from "../../../variables/manager/revision.ts";
import { admitExpiry } from "../expiry/admit.ts";
import { type MoveContext, rollOutToOthers } from "./apply-move.ts";
import { withComposePathsOf } from "./compose-paths.ts";
import { contentOf, haveSameContent } from "./content.ts";
import { damageWarnings, withDamage } from "./damage.ts";
import { withClassifiedSpecs } from "./databases.ts";
import { keptFilesOf, withDeployedFiles } from "./deployed-files.ts";
import { assertRelease } from "./invariants.ts";
import { withKeptImages } from "./kept-images.ts";
import { withLaterCommit } from "./later-commit.ts";
import { carriedChanges } from "./manual-changes.ts";
import { dryRunSteps, otherServices, type StepWarnings, serviceSteps } from "./plan-steps.ts";
import { encryptionWarnings, putObjects } from "./put-objects.ts";
import { pruneReleases } from "./retention.ts";
import { rollbackContentOf } from "./rollback-values.ts";
import { leavesStackAlone, withSiteProtections } from "./site-protections.ts";
import { recordChangedFiles, supersedeTransient } from "./transient.ts";
import { withDeferredUpgrades } from "./undone-images.ts";
import { withCurrentBuildKeys, withUntouched } from "./untouched.ts";

/** A release must fit into one Raft log entry. */
const releaseBytesMax = 4 * 1024 * 1024;
const defaultTimeoutMs = 600_000;

export interface AcceptContext extends MoveContext {
  /** Begins a scratch transaction on the same state, which is never committed. */
  begin(): Transaction;
}

/**
 * Validates and stores a release (one numbered deploy or rollback of a stack, with one step per service), along with
 * the networks, secrets and configs that it needs. Dry-runs every step, and throws if any would be rejected.
 */
export function acceptRelease(
  tx: Transaction,
  rawRequest: CreateReleaseRequest,
  context: AcceptContext,
): CreateReleaseResponse & { readonly duplicateVolumes?: readonly DuplicateVolume[] } {
  const { stack, isTransient = false } = rawRequest;
  const releases = releasesOf(tx, stack);
  const serving = releases.find(hasSucceeded);
  const request = completeRequest(tx, rawRequest, serving, context);
  // A retried request returns the release that it has already created.
  const requestId = request.origin?.requestId;
  const stored = storedReleasesOf(tx, stack);
  const repeated = stored.find(({ origin }) => requestId && origin?.requestId === requestId);
  if (repeated)
    return {
      release: repeated,
      isUnchanged: false,
      warnings: repeated.warnings?.texts ?? [],
      basis: "",
    };
  const [newest] = releases;
  if (newest !== undefined && isReleaseInProgress(newest)) throw deployInProgressError(newest);
  checkRevision(tx, request);

  const original = withDeployedFiles(tx, contentOf(request, releases), rawRequest);
  const { content: overridden, warnings: valueWarnings } = request.isRollback
    ? rollbackContentOf(tx, request, original, releases)
    : { content: original, warnings: [] };
  const requested = withClassifiedSpecs(
    tx,
    request.isRollback
      ? { ...overridden, services: withJoinsKept(tx, overridden.services) }
      : overridden,
    request.isRollback ? original.services : [],
  );
  const {
    content: withImages,
    warnings: imageWarnings,
    kept = [],
  } = withKeptImages(tx, requested, request, context.nowMs);
  const { content, warnings: siteWarnings } = withSiteProtections(
    tx,
    withImages,
    request,
    releases,
  );
  // New objects get the same ids in the scratch transactions below as in the real one.
  const ids = new Map<string, string>();
  const idOf = (key: string): string => {
    const id = ids.get(key) ?? context.newId();
    ids.set(key, id);
    return id;
  };
  const adoptsFiles = isTransient && !request.isLimited;
  const putObjectsInto = (into: Transaction) => {
    supersedeTransient(into, request, context);
    return putObjects(into, content, { ...context, stack, idOf, adoptsFiles });
  };
  const objects = putObjectsInto(tx);
  const { removals, strays: unprunedServices } = otherServices(tx, request, content, releases);
  const number = ((isTransient ? stored[0] : newest)?.number ?? 0) + 1;
  const draft: Release = {
    ...objects,
    id: `${releaseId(stack, number)}${isTransient ? "/transient" : ""}`,
    meta: null,
    stack,
    number,
    origin: content.origin,
    rollbackTo: content.rollbackTo,
    steps: [],
    timeoutMs: request.timeoutMs || defaultTimeoutMs,
    isLimited: request.isLimited,
    ...(request.untouchedServices.length > 0 && {
      untouched: { names: request.untouchedServices },
    }),
    ...(request.ignoresTraffic && { ignoresTraffic: true }),
    ...(isTransient ? { isTransient } : carriedChanges(releases, request, content)),
    state: "RELEASE_DEPLOYING",
    failure: null,
    endedAt: null,
  };
  const planned = withJoinedFiles(tx, request, serviceSteps(tx, request, content, objects));
  const { steps, warnings, duplicateVolumes } = orderSteps(
    request.isRollback || isTransient
      ? [...(isTransient ? removals : []), ...planned]
      : withDeferredUpgrades(tx, planned, request.neededServices, context.nowMs),
    // As with Docker, `stack deploy` prunes first.
    isTransient ? [] : removals,
    (orderedSteps) => {
      const scratch = context.begin();
      putObjectsInto(scratch);
      // Validating a step reads the other services' target specs from the stored release.
      scratch.create("release", { ...draft, steps: [...orderedSteps] });
      return dryRunSteps(scratch, orderedSteps, request.isRollback, context);
    },
  );
  // Record which services are broken already, so that they do not fail the release.
  const release = { ...draft, steps: isTransient ? steps : withDamage(tx, steps, context.nowMs) };
  // If only the protections differ, their loss is what the rollback asks for. So it is planned, and the guard asks.
  if (siteWarnings.length > 0 && request.guard !== "GUARD_SKIP" && leavesStackAlone(release))
    return acceptRelease(tx, { ...rawRequest, guard: "GUARD_SKIP" }, context);
  // The basis is a fingerprint of the objects that the release affects. A request may carry that of its dry run.
  const basis = basisOf(context.begin(), release);
  if (request.basis !== "" && request.basis !== basis) {
    throw new ClusterError("OUT_OF_DATE", `stack ${stack} was changed a moment ago; try again`);
  }
  // Dry-run the update of other services that use a changed secret or config. This throws if one cannot use it.
  if (release.files.some(({ outcome }) => outcome === "changed")) {
    const scratch = context.begin();
    putObjectsInto(scratch);
    for (const file of release.files) rollOutToOthers(scratch, release, file, context);
  }
  const specs = steps.flatMap(
    ({ action, spec, serviceId }) =>
      (action === "STEP_KEEP" ? tx.get("service", serviceId)?.spec : spec) ?? [],
  );
  const removed = removals.map(({ name }) => name);
  const dataCheck = checkStackEdit(tx, stack, specs, removed, request);
  warnings.push(
    ...valueWarnings,
    ...imageWarnings,
    ...siteWarnings,
    ...dataCheck.warnings,
    ...admitExpiry(tx, rawRequest, specs),
    ...unprunedServices.map(
      (name) => `service ${name} is not part of this release and stays; --prune removes it`,
    ),
    ...stoppedServiceWarnings(stack, steps),
    ...(request.isRollback ? encryptionWarnings(tx, content) : []),
    ...(isTransient ? [] : admitInputs(tx, request, release, serving)),
    ...damageWarnings(release.steps),
    ...sharedFileWarnings(tx, release, context),
  );
  const response = {
    warnings,
    basis,
    ...keptFilesOf(content.files),
    ...(request.isRollback &&
      request.isDryRun && { earlierInputs: original.origin?.inputs ?? null }),
    ...(kept.length > 0 && { skipsDowngrade: true, keptImages: { services: kept } }),
  };
  // A request that changes nothing creates no release. It only refreshes the records of the existing one.
  const changesOnlyVariables = Boolean(request.origin?.inputs?.basedOn);
  const existing = changesOnlyVariables ? serving : newest;
  const recorded =
    !isTransient && existing && withComposePathsOf(withInputsOf(existing, request), rawRequest);
  const refreshed = recorded && withRenewedKeys(recorded, release);
  if (refreshed && changesNothing(release, refreshed)) {
    if (refreshed !== existing) {
      checkSize(refreshed);
      tx.update("release", refreshed);
    }
    const withNewCommit = withLaterCommit(releasesOf(tx, stack), request.origin);
    if (withNewCommit !== undefined) tx.update("release", withNewCommit);
    storeChangedVariables(tx, release, context.nowMs);
    return { ...response, release: refreshed, isUnchanged: true };
  }
  // The warnings are stored for a client that retries its request.
  const accepted =
    requestId && warnings.length > 0 ? { ...release, warnings: { texts: [...warnings] } } : release;
  checkSize(accepted);
  assertRelease(tx, accepted);
  tx.create("release", accepted);
  if (isTransient) recordChangedFiles(tx, release, context.nowMs);
  pruneReleases(tx, stack);
  return {
    ...response,
    release,
    isUnchanged: false,
    dataChanges: {
      texts: [...dataCheck.changes, ...duplicateVolumes.map(({ warning }) => warning)],
    },
    duplicateVolumes,
  };
}

/** Adds to a request what the client leaves to the leader, mostly from `serving`, the last successful release. */
function completeRequest(
  tx: Transaction,
  rawRequest: CreateReleaseRequest,
  serving: Release | undefined,
  context: AcceptContext,
): CreateReleaseRequest {
  // Labels for the volumes of shared project files, and for renewed anonymous volumes.
  let request = withSharedFiles(tx, rawRequest);
  request = withRenewals(tx, request, () => context.newId());
  // The build keys of reused images, and the rest of the stack for a request that only changes variables.
  request = withCurrentBuildKeys(request, serving);
  request = withCurrentContent(tx, request, serving);
  // The steps and inputs of the services that the deploy skips.
  request = withUntouched(tx, request, serving);
  return withEarlierInputs(request, serving);
}

function stoppedServiceWarnings(stack: string, steps: readonly ReleaseStep[]): string[] {
  return steps
    .filter(
      ({ action, wasStopped, staysStopped }) =>
        staysStopped || (wasStopped && action === "STEP_KEEP"),
    )
    .map(
      ({ name }) =>
        `service ${name} stays stopped; \`skep stack start ${stack} ${name}\` starts it`,
    );
}

function deployInProgressError({ stack, number, origin }: Release): ClusterError {
  const message = `release ${number} of stack ${stack}, by ${origin?.user}, is being deployed; try again when it has ended, or undo it with \`skep stack rollback ${stack} --cancel ${number}\``;
  return new ClusterError("FAILED_PRECONDITION", message, because("stack-busy"));
}

// Removals normally come last. If a step conflicts with a service being removed, for example over a port, the removal
// moves to just before that step, so that the old service keeps serving during earlier steps such as a migration.
function orderSteps(
  services: readonly ReleaseStep[],
  removals: readonly ReleaseStep[],
  dryRun: (steps: readonly ReleaseStep[]) => StepWarnings,
): { steps: ReleaseStep[] } & StepWarnings {
  const tryOrder = (early: readonly ReleaseStep[], index: number) => {
    const late = removals.filter((step) => !early.includes(step));
    const steps = [...services.toSpliced(index, 0, ...early), ...late];
    return { steps, ...dryRun(steps) };
  };
  try {
    return tryOrder([], 0);
  } catch (error) {
    if (!isClusterError(error) || removals.length === 0) throw error;
    const index = services.findIndex(({ name }) => name === error.details["service"]);
    // First move only the removals that free a route or port. If that is not enough, move all of them.
    const exposed = removals.filter(
      ({ before }) => isRouted(before) || before?.endpoint?.ports.length,
    );
    try {
      return tryOrder(exposed, index);
    } catch (retryError) {
      if (!isClusterError(retryError)) throw retryError;
      return tryOrder(removals, index);
    }
  }
}

// A fingerprint of the existing objects that the release uses or changes. It detects changes since the deployer was
// authorized.
function basisOf(before: StoreView, { number, steps, networks }: Release): string {
  const inputs = [
    number,
    networks.map(({ id, isNew }) => (isNew ? "" : id)),
    steps.map(({ name, action, serviceId, spec }) => [
      name,
      action,
      action === "STEP_KEEP" ? 0 : before.get("service", serviceId)?.specVersion?.index,
      fileTables.map((table) =>
        filesOf(spec?.task, table).map(([id]) => before.get(table, id)?.id),
      ),
    ]),
  ];
  return createHash("sha256").update(JSON.stringify(inputs)).digest("hex");
}

function sharedFileWarnings(
  tx: Transaction,
  release: Release,
  { writes, nowMs }: MoveContext,
): string[] {
  const releaseServiceIds = new Set(release.steps.map(({ serviceId }) => serviceId));
  const consequence = release.isLimited
    ? "keeps the former content"
    : `is updated ${release.isTransient ? "too" : "when the release has succeeded"}`;
  return release.files.flatMap(({ table, name, id, outcome }) => {
    if (outcome !== "changed") return [];
    // With no service selected, this writes nothing and only lists the services that use the file.
    const users = writes.rollOutFile(tx, table as FileTable, id, () => false, nowMs).skipped;
    return users
      .filter((user) => !releaseServiceIds.has(user.id))
      .map(
        ({ spec }) =>
          `service ${spec?.annotations?.name} also uses the ${table} ${name}, and ${consequence}`,
      );
  });
}

// Upgrades legacy build keys, so that the first deploy after a Skep upgrade does not count the same images as a change.
function withRenewedKeys(stored: Release, requested: Release): Release {
  const steps = stored.steps.map((step) => {
    if (!isSingleDigestKey(step.buildKey)) return step;
    const { buildKey } = requested.steps.find(({ name }) => name === step.name) ?? step;
    return isSingleDigestKey(buildKey) ? step : { ...step, buildKey };
  });
  return steps.every((step, index) => step === stored.steps[index]) ? stored : { ...stored, steps };
}

// Whether the release would change neither the running stack nor the content of the `existing` release. If the request
// only matches manual changes, it still gets a new release, so that a later rollback returns to what ran.
function changesNothing(release: Release, existing: Release): boolean {
  return (
    hasSucceeded(existing) &&
    release.steps.every(({ action }) => action === "STEP_KEEP") &&
    release.files.every(({ outcome }) => outcome === "unchanged") &&
    !release.networks.some(({ isNew, getsEncrypted }) => isNew || getsEncrypted) &&
    // A request that only changes variables (`basedOn`) is built from the running specs, so ignore any difference
    // between those and the existing release.
    (Boolean(release.origin?.inputs?.basedOn) || haveSameContent(release, existing))
  );
}

function checkSize(release: Release): void {
  if (objectCodecs.release.encode(release).length <= releaseBytesMax) return;
  const message = `the specs and files of stack ${release.stack} are larger than 4 MiB; split it`;
  throw invalidArgument(message);
}
