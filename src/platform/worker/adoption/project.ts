import type { AdoptedWriter } from "../../../api/syntax/adopted-label.ts";
import { composeServiceLabel } from "../../../api/syntax/compose-labels.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { DockerVolume } from "../../../gen/skep/DockerVolume.ts";
import type { DockerContainer, DockerMount, DockerVolumeJson, Labels } from "./docker-engine.ts";

// Pure: what belongs to a Compose project or a stack on one Docker Engine.

const composeLabel = "com.docker.compose.project";
export const workingDirLabel = "com.docker.compose.project.working_dir";
export const swarmServiceLabel = "com.docker.swarm.service.name";

type Place = Pick<DockerVolumeJson, "Name" | "Mountpoint">;

/** "" for an object of neither. */
export function kindOf(project: string, labels: Labels): "compose" | "stack" | "" {
  if (labels?.[stackLabel] === project) return "stack";
  return labels?.[composeLabel] === project ? "compose" : "";
}

export function containersOf(project: string, all: readonly DockerContainer[]): DockerContainer[] {
  return all.filter(({ Labels }) => kindOf(project, Labels) !== "");
}

/** Whether the container has processes, or is about to get them again. */
export function isLive({ State }: DockerContainer): boolean {
  return ["running", "paused", "restarting"].includes(State);
}

/** Whether any container may be writing to the volume, also one of another project. */
export function isWritten(volume: Place, all: readonly DockerContainer[]): boolean {
  return writersOf(volume, all).some(isLive);
}

/** The containers that can write to the volume when they run. Docker lists some mounts of volumes without a source. */
export function writersOf(
  { Name, Mountpoint }: Place,
  all: readonly DockerContainer[],
): DockerContainer[] {
  const isOfVolume = (mount: DockerMount) =>
    mount.Name === Name ||
    Mountpoint.endsWith(`/${mount.Name}/_data`) ||
    isWithin(mount.Source, Mountpoint);
  return all.filter(({ Mounts }) => Mounts?.some((mount) => mount.RW && isOfVolume(mount)));
}

/** Undefined unless the container is a replica of a Compose service. Its hostname is the one that Docker chooses. */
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

/** The project's named volumes. An external one has no label, so once its containers are gone only `begun` tells of it. */
export function volumesOf(
  project: string,
  containers: readonly DockerContainer[],
  volumes: readonly DockerVolumeJson[],
  begun: ReadonlySet<string>,
): DockerVolume[] {
  return volumes.flatMap(({ Name: name, Labels }) => {
    const users = containers.filter(({ Mounts }) => Mounts?.some(({ Name }) => Name === name));
    const isOwn = users.length > 0 || begun.has(name) || kindOf(project, Labels) !== "";
    if (!isOwn || isAnonymousName(name)) return [];
    return { name, isMounted: users.some(isLive), isBegun: begun.has(name) };
  });
}

/** Warns of the anonymous volumes of a stack's tasks, which Docker's next task would not get either. */
export function uncopiedData(containers: readonly DockerContainer[]): AdoptionItem[] {
  return containers.filter(isLive).flatMap(({ Labels, Mounts }) => {
    const name = Labels?.[swarmServiceLabel];
    return (Mounts ?? []).flatMap(({ Name = "", Destination }) => {
      if (name === undefined || !isAnonymousName(Name)) return [];
      const detail = `its volume at ${Destination} has no name, so it is not copied; if it has data, name it in the file and fill that with "skep volume cp" from Docker's volume ${Name}`;
      return { kind: "service", name, outcome: "warning", detail };
    });
  });
}
