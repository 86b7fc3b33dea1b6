import { posix } from "node:path";
import { programOf } from "../../api/syntax/image-program.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import { overlapsAny } from "../../api/syntax/storage-path.ts";
import { memoize } from "../../base/memoize.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ServedImage } from "../../gen/skep/ServedImage.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { databaseOf } from "../database.ts";
import { storagesOf, taskStorageSpecOf } from "../handover/storages.ts";
import { isSystemPath } from "../host-paths/pinning.ts";
import { targetOf } from "../mounts/managed-paths.ts";
import { volumePolicyOf } from "../mounts/volume-policy.ts";

/** The VOLUME paths of an image; undefined if they are unknown. */
export type VolumePaths = (image: string) => readonly string[] | undefined;

/** The spec's image, and the files that it uses. */
export const servedImageOf = memoize((spec: ServiceSpec): ServedImage => {
  const { image = "", env = [] } = spec.task?.container ?? {};
  const { isDatabase, directory, isDirectoryExplicit } = databaseOf(spec);
  return {
    image,
    fileName: spec.annotations?.labels[imageLabel] ?? "",
    platforms: spec.task?.placement?.platforms ?? [],
    mounts: dataMountsOf(spec).map((mount) => ({
      source: posix.join(mount.source, mount.volume?.subpath ?? ""),
      target: targetOf(mount),
    })),
    isDatabase,
    directory,
    isDirectoryExplicit,
    pgdata: (isDatabase && env.find((entry) => entry.startsWith("PGDATA="))) || "",
  };
});

/** Whether `later` works on the files of `earlier`. If not, those are intact, and only the earlier image finds them. */
export function usesSameFiles(
  earlier: ServedImage,
  later: ServedImage,
  volumesOf: VolumePaths = () => undefined,
): boolean {
  const [before, after] = [volumesOf(earlier.image), volumesOf(later.image)];
  const hasVolumeMoved =
    Boolean(before?.length) && after !== undefined && !before?.some((path) => after.includes(path));
  if (earlier.mounts.length === 0) {
    if (before?.length && after) return !hasVolumeMoved;
    return programOf(earlier.image, "") === programOf(later.image, "");
  }
  // Where in its mounts an application keeps its data is unknown.
  if (!earlier.isDatabase || !later.isDatabase) {
    const sources = later.mounts.map(({ source }) => source);
    return earlier.mounts.some(({ source }) => overlapsAny(source, sources));
  }
  const sharesMount = earlier.mounts.some((a) =>
    later.mounts.some((b) => a.source === b.source && a.target === b.target),
  );
  // An image without a VOLUME, or with an explicit data directory, may still use the same mount.
  const storesDataInVolume = Boolean(after?.length) && !later.isDirectoryExplicit;
  return (
    sharesMount && !hasDirectoryMoved(earlier, later) && !(hasVolumeMoved && storesDataInVolume)
  );
}

// A directory that is not explicit may be the image's default anywhere below a data mount. Only a change of PGDATA then
// shows that it has moved.
function hasDirectoryMoved(a: ServedImage, b: ServedImage): boolean {
  if (a.isDirectoryExplicit && b.isDirectoryExplicit) return a.directory !== b.directory;
  const namesSameDirectory =
    (a.isDirectoryExplicit || b.isDirectoryExplicit) && a.directory === b.directory;
  return a.pgdata !== b.pgdata && !namesSameDirectory;
}

function dataMountsOf(spec: ServiceSpec): Mount[] {
  const { isDatabase, dataMounts } = databaseOf(spec);
  // An anonymous volume is the same files as the image's VOLUME at its path.
  const named = spec.task?.container?.mounts.filter(({ source }) => source !== "") ?? [];
  if (isDatabase) return named.filter((one) => dataMounts.includes(targetOf(one)));
  return storagesOf(taskStorageSpecOf(spec))
    .map(({ mount }) => mount)
    .filter(({ type, source, volume }) =>
      type === "BIND" ? !isSystemPath(source) : volumePolicyOf(volume?.labels ?? {}) !== "cache",
    );
}
