import { composeServiceLabel } from "../../../../api/syntax/compose-labels.ts";
import { acceptLabel } from "../../../../api/syntax/findings.ts";
import { renewalLabel, sharedFilesLabel } from "../../../../api/syntax/managed-volume.ts";
import { fileLabel, filesTargetOf } from "../../../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { policyLabel } from "../../../../api/syntax/volume-labels.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { databaseOf } from "../../../../model/database.ts";
import { pathKindOn } from "../../../../model/host-paths/path-reports.ts";
import { findManagedVolumes } from "../../../../model/managed/managed-volumes.ts";
import { dataOwnerNamed, dataRecordsOf, isStored } from "../../../../model/managed/records.ts";
import { releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { completeObject } from "../../../../store/object-codecs.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";

/** Beyond this size, the oldest records of removed services are dropped. Their volumes are not deleted. */
const jsonBytesMax = 128 * 1024;

/** Records where a removed service's data is, so that a later service with the same name finds it. */
export function rememberRemoval(tx: Transaction, service: Service): void {
  const cluster = tx.cluster();
  const name = service.spec?.annotations?.name;
  const before = cluster?.removedServices?.services ?? [];
  const others = before.filter(({ spec }) => spec?.annotations?.name !== name);
  const isKnown = others.length < before.length;
  if (cluster === undefined || !(isKnown || hasStoredData(tx, service))) return;
  // Undoing a failed deploy must leave the existing record unchanged, except for the images that have served meanwhile.
  const isUndo = releasesOf(tx, stackOfSpec(service.spec))[0]?.state === "RELEASE_UNDOING";
  const known = isUndo ? before.find((removed) => !others.includes(removed)) : undefined;
  const servedImages = service.servedImages ?? known?.servedImages ?? { images: [] };
  const record = completeObject("service", { ...(known ?? essentialsOf(service)), servedImages });
  const services = [...others, record].filter((removed) => hasStoredData(tx, removed));
  while (JSON.stringify(services).length > jsonBytesMax) services.shift();
  tx.update("cluster", { ...cluster, removedServices: { services } });
}

/**
 * The state that a new service inherits from a removed one of that name: its managed volumes (`kept`), and the
 * nodes that hold its data at host paths (`madeFolders`), except where the folder is gone.
 */
export function inheritedState(
  view: StoreView,
  name: string,
): Pick<Service, "kept" | "madeFolders"> {
  const { kept, madeFolders } = dataOwnerNamed(view, name) ?? {};
  const folders =
    madeFolders?.folders.filter(({ nodeId, path }) => {
      const node = view.get("node", nodeId);
      return node && pathKindOn(node, path) !== "PATH_MISSING";
    }) ?? [];
  return {
    ...(kept?.superseded.length && { kept }),
    ...(folders.length > 0 && { madeFolders: { folders } }),
  };
}

function hasStoredData(view: StoreView, service: Service): boolean {
  return (
    Boolean(service.madeFolders?.folders.length) ||
    findManagedVolumes(view, service).length > 0 ||
    dataRecordsOf(view, service, 1).some((record) => isStored(view, record))
  );
}

// Keeps only what is needed to find and to guard the data. The rest of the spec may contain passwords, which must be deleted.
function essentialsOf({ spec, kept, madeFolders, legacyMounts }: Service): Service {
  const { image = "", labels = {}, mounts = [], secrets = [] } = spec?.task?.container ?? {};
  const container = {
    image,
    labels: pickLabels(labels, composeServiceLabel, renewalLabel, sharedFilesLabel),
    secrets: secrets.filter(({ file }) => filesTargetOf(file?.name)),
    mounts: mounts.map(({ type, source, target, readOnly, volume }) => ({
      type,
      source,
      target,
      readOnly,
      volume: volume && {
        subpath: volume.subpath,
        labels: pickLabels(volume.labels, policyLabel, fileLabel),
      },
    })),
  };
  const annotations = {
    ...spec?.annotations,
    labels: pickLabels(spec?.annotations?.labels ?? {}, stackLabel, acceptLabel),
  };
  return completeObject("service", {
    spec: {
      annotations,
      task: { container, database: databaseOf(spec) },
      replicated: spec?.replicated ?? null,
    },
    kept: { superseded: kept?.superseded ?? [] },
    madeFolders: madeFolders ?? null,
    legacyMounts: legacyMounts ?? null,
  });
}

function pickLabels(
  labels: Readonly<Record<string, string>>,
  ...keys: string[]
): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => keys.includes(key)));
}
