import type { MountSpec } from "../../runtime/container-spec.ts";
import { planMounts } from "../volumes/plan-mounts.ts";
import type { Volumes } from "../volumes/volumes.ts";
import type { StandaloneRecord } from "./standalone-record.ts";

/** The volumes of this node, as standalone containers need them. */
export type ContainerVolumes = Pick<Volumes, "prepare" | "release" | "abandon">;

/** Prepares a container's mounts. Repeated calls give the same volumes. Throws INVALID_ARGUMENT, NOT_FOUND, INTERNAL. */
export function prepareMounts(
  { id, config }: StandaloneRecord,
  layerPaths: readonly string[],
  volumes: ContainerVolumes,
): Promise<MountSpec[]> {
  const { mounts, volumes: imageVolumes, volumeDriver } = config;
  return volumes.prepare({ containerId: id, layerPaths, mounts, imageVolumes, volumeDriver });
}

/** The names of the volumes that `prepareMounts` gives a container. */
export function plannedVolumesOf({ id, config }: StandaloneRecord): string[] {
  const planned = planMounts({
    containerId: id,
    mounts: config.mounts,
    imageVolumes: config.volumes,
  });
  return planned.flatMap((mount) => (mount.kind === "volume" ? mount.name : []));
}
