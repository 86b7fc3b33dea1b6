import { classifyDatabase } from "../../../api/syntax/database.ts";
import { managedVolumeName } from "../../../api/syntax/managed-volume.ts";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { DockerContainer } from "./docker-engine.ts";
import { containersOf, isAnonymousName, isLive, swarmServiceLabel } from "./project.ts";

// Docker deletes the anonymous volumes of a stack's tasks together with the tasks, so the last pass of an adoption would
// find nothing. Such a volume is adopted only if another container holds on to it.

/** An anonymous volume of a running task of Docker's swarm. */
export interface TaskVolume {
  /** Docker's name for it. */
  readonly source: string;
  /** The managed volume that a deploy expects at that path. */
  readonly name: string;
  readonly path: string;
  readonly container: DockerContainer;
  /** Whether it outlasts `docker stack rm`. */
  readonly isHeld: boolean;
}

/** `all` are all containers of the Docker Engine. */
export function taskVolumesOf(project: string, all: readonly DockerContainer[]): TaskVolume[] {
  const held = all
    .filter(({ Labels }) => Labels?.[swarmServiceLabel] === undefined)
    .flatMap(({ Mounts }) => Mounts?.map(({ Name }) => Name) ?? []);
  return containersOf(project, all)
    .filter(isLive)
    .flatMap((container) => {
      const service = container.Labels?.[swarmServiceLabel];
      if (!service?.startsWith(`${project}_`)) return [];
      // A task is named SERVICE.SLOT.ID, or SERVICE.NODE.ID in a global service.
      const taskName = container.Labels?.["com.docker.swarm.task.name"] ?? "";
      const slot = Number(/\.(\d{1,5})\.\w+$/.exec(taskName)?.[1] ?? 1);
      return (container.Mounts ?? []).flatMap(({ Name: source = "", Destination: path }) => {
        if (!isAnonymousName(source)) return [];
        const name = managedVolumeName(project, service.slice(project.length + 1), path, slot);
        return { source, name, path, container, isHeld: held.includes(source) };
      });
    });
}

/** Reports the volumes that would be lost. That is a failure for a database, unless it is the Redis of a cache. */
export function unheldVolumeItems(project: string, volumes: readonly TaskVolume[]): AdoptionItem[] {
  return volumes
    .filter(({ isHeld }) => !isHeld)
    .map(({ source, path, container: { Image, ImageID, Labels } }) => {
      const { isDatabase, engine } = classifyDatabase({
        stack: project,
        image: Image,
        labels: Labels ?? {},
        isJob: false,
        command: [],
        env: [],
        writablePaths: [path],
        explicitPaths: [],
        filePaths: [],
      });
      const hold = `docker create -v ${source}:/keep ${ImageID.replace("sha256:", "").slice(0, 12)} true`;
      return {
        kind: "service",
        name: Labels?.[swarmServiceLabel] ?? "",
        outcome: isDatabase && engine !== "redis" ? "failed" : "warning",
        detail: `its volume at ${path} has no name, so Docker deletes it with the stack; to copy it, adopt the stack again after you have run "${hold}" on that host`,
      };
    });
}
