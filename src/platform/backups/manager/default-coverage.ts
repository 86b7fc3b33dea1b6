import type { Service } from "../../../gen/skep/Service.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import {
  declinesBackups,
  hasBackupSchedule,
  withoutStalePolicy,
} from "../../../model/backups/backup-labels.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { timestampMs } from "../../../model/time.ts";
import { activeCopyOn, inventoryOf } from "../../../model/volumes/copies.ts";
import { taskOfSlot, volumeNameMatchersOf } from "../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { DefaultCoverage } from "../model/coverage.ts";
import { backupPolicyOf, defaultRetention, endsWithStack } from "./backup-policy.ts";
import { firstAfterMs } from "./plan-backup.ts";

export function defaultCoverageOf(view: StoreView): DefaultCoverage {
  const startMs = timestampMs(view.cluster()?.repository?.status?.defaultScheduleAt);
  const added = [...view.all("volume")]
    .filter(({ backups }) => !backups?.lastAt || timestampMs(backups.lastAt) < startMs)
    .filter((volume) => volume.home && backupPolicyOf(view, volume).source === "default")
    .map(({ id, name, home }) => {
      const copy = activeCopyOn(view.get("node", home?.nodeId ?? ""), name);
      return { id, sizeBytes: copy?.sizeBytes ?? 0 };
    });
  const data = untrackedDataOf(view);
  const unsaved = new Set([
    ...[...view.all("service")].flatMap((service) => unsavedVolumesOf(view, service, data)),
    ...[...view.all("node")]
      .flatMap((node) => inventoryOf(node)?.copies ?? [])
      .filter(
        ({ name, containers, labels }) =>
          data.has(name) && containers.length > 0 && !declinesBackups(labels),
      )
      .map(({ name }) => name),
  ]);
  return {
    added: added.sort((a, b) => (a.id < b.id ? -1 : 1)),
    fromMs: startMs + firstAfterMs,
    keep: defaultRetention,
    unsaved: [...unsaved].sort((a, b) => (a < b ? -1 : 1)),
  };
}

/** Labels by volume name. */
export type LocalData = ReadonlyMap<string, Volume["labels"]>;

/** The volumes that have data on a node's own disk, although that is not the valid copy of a tracked volume. */
export function untrackedDataOf(view: StoreView): LocalData {
  const found = new Map<string, Volume["labels"]>();
  for (const node of view.all("node")) {
    for (const { name, state, isEmpty, labels } of inventoryOf(node)?.copies ?? []) {
      if (state !== "COPY_ACTIVE" || isEmpty) continue;
      // Other copies of a volume that follows its tasks are stale.
      const isTracked = view
        .volumesNamed(name)
        .some(
          ({ home, users }) => home?.nodeId === node.id || users.some((user) => user.isCurrent),
        );
      if (!isTracked) found.set(name, labels);
    }
  }
  return found;
}

/**
 * The volumes to which a service writes data that the default schedule cannot reach, because each node has a copy of its
 * own. Those with a schedule are left to `ineffectiveScheduleWarnings`.
 */
export function unsavedVolumesOf(view: StoreView, service: Service, data: LocalData): string[] {
  const { container, oneOff } = service.spec?.task ?? {};
  if (data.size === 0 || service.pendingDelete || oneOff) return [];
  const matcherFor = volumeNameMatchersOf(service);
  const mounted = (container?.mounts ?? [])
    .filter(({ type, source, readOnly }) => type === "VOLUME" && source !== "" && !readOnly)
    .map(({ source, volume }) => ({ name: source, labels: volume?.labels ?? {} }));
  const names = [...mounted, ...(taskOfSlot(service, 0).kept?.volumes ?? [])].flatMap((mount) => {
    const matches = matcherFor(mount.name);
    return [...data].flatMap(([name, ownLabels]) => {
      if (!matches(name) || endsWithStack(view, stackOfSpec(service.spec), name)) return [];
      const labels = { ...withoutStalePolicy(ownLabels), ...mount.labels };
      return declinesBackups(labels) || hasBackupSchedule(mount.labels) ? [] : name;
    });
  });
  return [...new Set(names)].sort((a, b) => (a < b ? -1 : 1));
}
