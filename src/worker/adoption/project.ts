import { relative } from "node:path";
import { composeServiceLabel } from "../../api/syntax/compose-labels.ts";
import type { AdoptionItem } from "../../gen/skep/AdoptionItem.ts";
import type { DockerVolume } from "../../gen/skep/DockerVolume.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import type { DockerContainer, DockerVolumeJson, Labels } from "./docker-engine.ts";

// Pure: what belongs to a Compose project or a stack on one Docker Engine.

const composeLabel = "com.docker.compose.project";
const folderLabel = "com.docker.compose.project.working_dir";
export const swarmServiceLabel = "com.docker.swarm.service.name";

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
export function isWritten(name: string, all: readonly DockerContainer[]): boolean {
  return all
    .filter(isLive)
    .some(({ Mounts }) => Mounts?.some((one) => one.Name === name && one.RW));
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

/** Warns of the data that the containers have outside of named volumes, and that a deploy would not find. */
export function uncopiedData(containers: readonly DockerContainer[]): AdoptionItem[] {
  return containers.flatMap((container) => {
    const { Labels, Mounts } = container;
    if (Labels?.[swarmServiceLabel] !== undefined && !isLive(container)) return [];
    const name = Labels?.[swarmServiceLabel] ?? Labels?.[composeServiceLabel] ?? container.Id;
    const folder = Labels?.[folderLabel];
    const details = (Mounts ?? []).flatMap(({ Type, Name = "", Source, Destination, RW }) => {
      if (Type === "volume" && isAnonymousName(Name)) {
        return `its volume at ${Destination} has no name, so it is not copied; if it has data, name it in the file and fill that with "skep volume cp" from Docker's volume ${Name}`;
      }
      const path = Type === "bind" && RW && folder ? relative(folder, Source) : "..";
      if (path.startsWith("..")) return [];
      return `it writes to ./${path} of the project, which is not copied; if that has data, deploy from ${folder} with "x-skep-mounts: {./${path}: import}"`;
    });
    return details.map((detail) => ({ kind: "service", name, outcome: "warning", detail }));
  });
}
