import { composeServiceLabel } from "../../../../api/syntax/compose-labels.ts";
import { describeStorage, overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { requestedPathsOf } from "../../../../model/handover/storages.ts";
import { imageVolumesOf } from "../../../../model/managed/managed-volumes.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import {
  anonymousFoldersOf,
  hasComposeSemantics,
  managedFoldersOf,
} from "../../../../model/mounts/managed-paths.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { hasNamedVolumes } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { checkSharedFiles } from "../managed/check-files.ts";
import { checkReach } from "../volumes/check-reach.ts";
import { checkSplits } from "../volumes/check-splits.ts";
import { checkDatabaseServers } from "./databases.ts";
import { deletedVolumeWarnings } from "./deleted-data.ts";
import { activeSpecsOf, type EditRequest, shortNameOf, stackEditOf } from "./edit.ts";
import { dataChangesOf } from "./left-behind.ts";
import { checkImplicitWriters, checkOrphanWriters, checkOtherStacks } from "./other-writers.ts";
import { successorAt } from "./take-over.ts";

/** How a change to services affects their persistent data. */
export interface DataCheck {
  readonly warnings: string[];
  /** The subset of the warnings that say a service will lose access to its data. */
  readonly changes: string[];
}

/**
 * Checks how a release (a deploy or rollback of a stack) would affect persistent data. Throws FAILED_PRECONDITION if it
 * would clearly corrupt data. `removed` names the services that the release removes.
 */
export function checkStackEdit(
  view: StoreView,
  stack: string,
  requested: readonly ServiceSpec[],
  removed: readonly string[],
  { isRollback = false }: { readonly isRollback?: boolean } = {},
): DataCheck {
  const { warnings, changes } = check(view, {
    stack,
    requested,
    removed,
    isWholeStack: true,
  });
  if (!isRollback) checkSplits(view, requested, removed);
  if (!isRollback)
    checkSharedFiles(view, stackEditOf(view, { stack, requested, removed, isWholeStack: true }));
  const deleted = isRollback ? requested.flatMap((spec) => deletedVolumeWarnings(view, spec)) : [];
  return {
    warnings: [
      ...warnings,
      ...deleted,
      ...requested.flatMap((spec) => unmanagedVolumeWarning(view, spec)),
    ],
    changes: [...changes, ...deleted],
  };
}

// A release adopts a service from `stack deploy` without restarting it, so the service lacks the label that makes its
// image's VOLUMEs persistent.
function unmanagedVolumeWarning(view: StoreView, spec: ServiceSpec): string | [] {
  if (hasComposeSemantics(spec.task) || isJob({ spec })) return [];
  const imageVolumes = imageVolumesOf(view.all("node"), spec.task) ?? [];
  const managed = managedFoldersOf(spec.task, imageVolumes);
  const paths = anonymousFoldersOf(spec.task, imageVolumes).filter(
    (path) => !managed.includes(path),
  );
  if (paths.length === 0) return [];
  return `service ${specName(spec)} still runs as \`stack deploy\` made it, so each new task begins without the data in ${paths.join(", ")}; to keep it, add \`${composeServiceLabel}: ${shortNameOf(spec)}\` to its labels, which restarts it once`;
}

/**
 * The warnings for creating or updating a single service. Throws FAILED_PRECONDITION if that would corrupt or split
 * data. `view` must not contain the new spec yet.
 */
export function checkServiceEdit(view: StoreView, spec: ServiceSpec): string[] {
  const hasStorage = (version: ServiceSpec | null | undefined) =>
    hasNamedVolumes(version?.task) || version?.task?.container?.mounts.length;
  if (!hasStorage(spec) && !hasStorage(dataOwnerNamed(view, specName(spec))?.spec)) return [];
  const request = { stack: stackOfSpec(spec), requested: [spec], isWholeStack: false };
  const { warnings } = check(view, request);
  checkSplits(view, [spec]);
  checkSharedFiles(view, stackEditOf(view, request));
  const stored = view.byName("service", specName(spec));
  checkReach(view, { id: stored?.id ?? "", spec }, stored?.spec ?? null);
  return warnings;
}

/** The warnings for `service rollback`. Throws FAILED_PRECONDITION if that would add a second writer. */
export function checkRollback(
  view: StoreView,
  service: Service,
  previousSpec: ServiceSpec,
): string[] {
  const { spec } = service;
  if (previousSpec === spec) return [];
  for (const path of requestedPathsOf(previousSpec)) {
    const isStillMounted = overlapsAny(path, requestedPathsOf(spec));
    if (isStillMounted) continue;
    const successor = successorAt(view, service, path);
    if (successor)
      throw failedPrecondition(
        `service ${specName(spec)} cannot roll back, because it has handed ${describeStorage(path)} over to service ${specName(successor.spec)}: take the mount from that service first, or let both write with \`skep service update --mount-add\``,
      );
  }
  const [stack, requested] = [stackOfSpec(previousSpec), [previousSpec]];
  const edit = { stack, requested, before: [], after: requested, isWholeStack: false };
  const changes = dataChangesOf(view, edit).map(({ text }) => text);
  const others = activeSpecsOf(view).filter((other) => specName(other) !== specName(spec));
  return [
    ...checkDatabaseServers(view, edit, others),
    ...changes,
    ...deletedVolumeWarnings(view, previousSpec),
  ];
}

function check(view: StoreView, request: EditRequest): DataCheck {
  const edit = stackEditOf(view, request);
  const outside = activeSpecsOf(view).filter((spec) => !edit.before.includes(spec));
  const foreign = outside.filter((spec) => stackOfSpec(spec) !== edit.stack);
  const changes = dataChangesOf(view, edit);
  const writerWarnings = [
    ...checkOrphanWriters(edit),
    ...checkDatabaseServers(view, edit, outside),
    ...checkOtherStacks(view, edit, foreign),
    ...checkImplicitWriters(view, edit),
  ];
  return {
    warnings: [...new Set([...writerWarnings, ...changes.map(({ text }) => text)])],
    changes: [...new Set(changes.flatMap(({ text, isLeftBehind }) => (isLeftBehind ? text : [])))],
  };
}
