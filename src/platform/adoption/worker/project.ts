import type { AdoptedWriter } from "../../../api/syntax/adopted-label.ts";
import { composeServiceLabel } from "../../../api/syntax/compose-labels.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { DockerVolume } from "../../../gen/skep/DockerVolume.ts";
import type { DockerContainer, DockerMount, DockerVolumeJson, Labels } from "./docker-engine.ts";

// Determines which objects of a Docker Engine belong to a Compose project or a stack.

const composeLabel = "com.docker.compose.project";
export const workingDirLabel = "com.docker.compose.project.working_dir";
export const swarmServiceLabel = "com.docker.swarm.service.name";

type VolumeLocation = Pick<DockerVolumeJson, "Name" | "Mountpoint">;

/** Whether the labels tie an object to `project` as a Compose project, as a stack, or not at all (""). */
export function projectKindOf(project: string, labels: Labels): "compose" | "stack" | "" {
  if (labels?.[stackLabel] === project) return "stack";
  return labels?.[composeLabel] === project ? "compose" : "";
}

export function containersOf(project: string, all: readonly DockerContainer[]): DockerContainer[] {
  return all.filter(({ Labels }) => projectKindOf(project, Labels) !== "");
}

/** Whether the container has processes, or is about to get them again. */
export function isLive({ State }: DockerContainer): boolean {
  return ["running", "paused", "restarting"].includes(State);
}

/** Whether any container may be writing to the volume, including containers of other projects. */
export function hasLiveWriter(volume: VolumeLocation, all: readonly DockerContainer[]): boolean {
  return writersOf(volume, all).some(isLive);
}

/** The containers that mount the volume read-write. Also matches by name, as Docker omits the source of some mounts. */
export function writersOf(
  { Name, Mountpoint }: VolumeLocation,
  all: readonly DockerContainer[],
): DockerContainer[] {
  const isOfVolume = (mount: DockerMount) =>
    mount.Name === Name ||
    Mountpoint.endsWith(`/${mount.Name}/_data`) ||
    isWithin(mount.Source, Mountpoint);
  return all.filter(({ Mounts }) => Mounts?.some((mount) => mount.RW && isOfVolume(mount)));
}

/** Describes a replica of a Compose service, with Docker's default hostname. Undefined for any other container. */
export function replicaOf({ Id, Labels }: DockerContainer): AdoptedWriter | undefined {
  const service = Labels?.[composeServiceLabel];
  if (!service || Labels[swarmServiceLabel] || Labels["com.docker.compose.oneoff"] === "True")
    return undefined;
  return {
    service,
    slot: Number(Labels["com.docker.compose.container-number"]) || 1,
    hostname: Id.slice(0, 12),
  };
}

export function isWithin(path: string, folder: string): boolean {
  return `${path}/`.startsWith(folder.replace(/\/?$/, "/"));
}

export function isAnonymousName(name: string): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}

/**
 * The project's named volumes. An external volume has no project label, so once its containers are gone it is only
 * known from `partlyAdopted`, the volumes that an earlier run started to copy.
 */
export function volumesOf(
  project: string,
  containers: readonly DockerContainer[],
  volumes: readonly DockerVolumeJson[],
  partlyAdopted: ReadonlySet<string>,
): DockerVolume[] {
  return volumes.flatMap(({ Name: name, Labels }) => {
    const users = containers.filter(({ Mounts }) => Mounts?.some(({ Name }) => Name === name));
    const isInProject =
      users.length > 0 || partlyAdopted.has(name) || projectKindOf(project, Labels) !== "";
    if (!isInProject || isAnonymousName(name)) return [];
    return { name, isMounted: users.some(isLive), isBegun: partlyAdopted.has(name) };
  });
}
