import { programOf } from "../../api/syntax/image-program.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { databaseOf, isDatabase, withDatabaseClassification } from "../database.ts";
import { withImage } from "../images/followed-tag.ts";
import { imageKey } from "../images/image-key.ts";
import { imageVolumesOf } from "../managed/managed-volumes.ts";
import { targetOf } from "../mounts/managed-paths.ts";

/**
 * Prevents a rollback from downgrading a database. If `newer` is a database on the same files, it may have migrated
 * their format, so the result is `restored` with the image of `newer`. Otherwise `restored` is returned unchanged.
 * `nodes` provide the VOLUME paths of both images.
 */
export function withDatabaseImageOf(
  restored: ServiceSpec,
  newer: ServiceSpec | null,
  nodes: readonly Node[] = [],
): ServiceSpec {
  const { task, annotations } = restored;
  const source = newer?.task?.container;
  if (!task?.container || !annotations || !source || !isDatabase(newer)) return restored;
  if (isSameImage(task.container.image, source.image) || usesDifferentFiles(restored, newer, nodes))
    return restored;
  // Drop the fields that describe the old image, with their protobuf presence markers.
  const {
    followsTag: _follows,
    _followsTag,
    shownImage: _shown,
    _shownImage,
    ...container
  } = task.container;
  const tag = newer.annotations?.labels[imageLabel];
  const platforms = newer.task?.placement?.platforms ?? [];
  const spec = {
    ...restored,
    annotations: {
      ...annotations,
      labels: { ...annotations.labels, ...(tag && { [imageLabel]: tag }) },
    },
    task: {
      ...task,
      container: { ...container, registryAuth: source.registryAuth },
      placement: {
        constraints: [],
        preferences: [],
        maxReplicasPerNode: 0,
        ...task.placement,
        platforms,
      },
    },
  };
  const upgraded = withImage(spec, source.image, source.followsTag ?? false, source.shownImage);
  return withDatabaseClassification(upgraded, newer, restored);
}

function isSameImage(a: string, b: string): boolean {
  return (imageKey(a).digest || a) === (imageKey(b).digest || b);
}

// If the newer version used different files, the old files are intact, and only the old image can find and read them.
function usesDifferentFiles(
  restored: ServiceSpec,
  newer: ServiceSpec,
  nodes: readonly Node[],
): boolean {
  const [before, after] = [storageOf(restored, nodes), storageOf(newer, nodes)];
  const areDisjoint = (a: readonly string[], b: readonly string[]) =>
    a.length > 0 && !a.some((item) => b.includes(item));
  const hasVolumeMoved =
    after.imageVolumes !== undefined && areDisjoint(before.imageVolumes ?? [], after.imageVolumes);
  if (before.dataMounts.length === 0) {
    const canCompareVolumes = before.imageVolumes?.length && after.imageVolumes;
    return canCompareVolumes ? hasVolumeMoved : before.program !== after.program;
  }
  // An image without a VOLUME, or with an explicit data directory, may still use the same mount.
  const storesDataInVolume =
    Boolean(after.imageVolumes?.length) && !after.database.isDirectoryExplicit;
  return (
    areDisjoint(before.dataMounts, after.dataMounts) ||
    hasDirectoryMoved(before, after) ||
    (hasVolumeMoved && storesDataInVolume)
  );
}

// A directory that is not explicit may be the image's default anywhere below a data mount. Only a change of PGDATA then
// shows that it has moved.
function hasDirectoryMoved(before: Storage, after: Storage): boolean {
  const [a, b] = [before.database, after.database];
  if (a.isDirectoryExplicit && b.isDirectoryExplicit) return a.directory !== b.directory;
  const namesSameDirectory =
    (a.isDirectoryExplicit || b.isDirectoryExplicit) && a.directory === b.directory;
  return before.pgdata !== after.pgdata && !namesSameDirectory;
}

type Storage = ReturnType<typeof storageOf>;

function storageOf(spec: ServiceSpec, nodes: readonly Node[]) {
  const { image = "", mounts = [], env = [] } = spec.task?.container ?? {};
  const database = databaseOf(spec);
  return {
    database,
    // The classification omits a PGDATA that is on no mount, but the server still leaves its old files for it.
    pgdata: env.find((entry) => entry.startsWith("PGDATA=")),
    program: programOf(image, ""),
    imageVolumes: imageVolumesOf(nodes, spec.task),
    dataMounts: mounts
      .filter((mount) => database.dataMounts.includes(targetOf(mount)))
      .map(({ source, target, volume }) => [source, target, volume?.subpath].join()),
  };
}
