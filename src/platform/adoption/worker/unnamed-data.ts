import { dirname, relative } from "node:path";
import { managedVolumeName } from "../../../api/syntax/managed-volume.ts";
import { fileLabel, folderLabel, folderLabelsIn } from "../../../api/syntax/project-files/marks.ts";
import { slugOfPath, suffixOfPath } from "../../../api/syntax/project-files/path-names.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { Copy } from "../../../worker/volumes/copies/copy.ts";
import type { DockerContainer, DockerVolumeJson } from "./docker-engine.ts";
import { isAnonymousName, isWithin, replicaOf, workingDirLabel } from "./project.ts";
import type { TaskVolume } from "./task-volumes.ts";

/** Config files and scripts are often mounted without `:ro`. Turning one into a volume would pin its service here. */
const configFilePattern =
  /\.(cfg|cnf|conf|crt|env|hcl|html|ini|js|key|pem|php|py|rb|sh|sql|template|toml|ya?ml)$|\/Caddyfile$/;

export interface HostPathInfo {
  readonly type: "folder" | "empty-folder" | "file";
  readonly changedAtMs: number;
}

export interface ProjectHostInfo {
  readonly project: string;
  /** The project's containers, newest first. */
  readonly containers: readonly DockerContainer[];
  readonly volumes: readonly DockerVolumeJson[];
  /** The anonymous volumes of a stack's tasks that outlast the stack. */
  readonly heldVolumes?: readonly Pick<TaskVolume, "source" | "name">[];
  readonly copies: readonly Pick<Copy, "name" | "labels" | "adoption">[];
  /** Excludes missing paths, sockets and devices. */
  readonly paths: ReadonlyMap<string, HostPathInfo>;
  /** The concatenated compose files and .env of the project; undefined if they are not on this host. */
  readonly text: string | undefined;
}

/** Describes the project's bind-mounted folders and anonymous volumes as the named volumes that a deploy expects. */
export function unnamedVolumes(host: ProjectHostInfo): DockerVolumeJson[] {
  const { project, copies, volumes } = host;
  const held = (host.heldVolumes ?? []).flatMap(({ source, name }) => {
    const path = volumes.find(({ Name }) => Name === source)?.Mountpoint;
    return path ? volumeAt(project, name, path, {}) : [];
  });
  const found = [...anonymousVolumes(host), ...held, ...folderVolumes(host)];
  // After `docker compose down` or `docker stack rm`, only the markers left by an earlier `skep adopt` record where the data is.
  const partlyAdopted = copies.flatMap(({ name, labels, adoption }) => {
    const isKnown = [...found, ...volumes].some(({ Name }) => Name === name);
    const isFromEarlierRun =
      adoption?.project === project && host.paths.has(adoption.source) && !isKnown;
    return isFromEarlierRun ? volumeAt(project, name, adoption.source, labels) : [];
  });
  return [...found, ...partlyAdopted];
}

/** The writable bind mounts that a deploy turns into volumes. Maps the relative path ("./data") to the host path. */
export function projectPaths({
  containers,
  text,
}: Pick<ProjectHostInfo, "containers" | "text">): Map<string, string> {
  const paths = containers.filter(replicaOf).flatMap(({ Labels, Mounts }) => {
    const folder = Labels?.[workingDirLabel];
    return (Mounts ?? []).flatMap(({ Type, Source, RW }) => {
      if (Type !== "bind" || !RW || !folder) return [];
      const relativePath = composeRelativePath(folder, Source);
      return isWrittenAsRelative(Source, relativePath, folder, text)
        ? [[relativePath, Source] as const]
        : [];
    });
  });
  return new Map(paths.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** Spells `path` relative to `folder` as a compose file would: ".", "./data" or "../data". */
function composeRelativePath(folder: string, path: string): string {
  const rest = relative(folder, path);
  if (rest === "") return ".";
  return isWithin(path, folder) ? `./${rest}` : rest;
}

// Guesses whether the compose file uses a relative path, since Docker reports only absolute ones. When unsure, the path
// is copied, which only costs disk space.
function isWrittenAsRelative(
  path: string,
  relativePath: string,
  folder: string,
  text: string | undefined,
): boolean {
  const parent = dirname(folder) === "/" ? folder : dirname(folder);
  const isUnderParent = isWithin(path, parent);
  if (text === undefined) return isUnderParent;
  // Split at YAML punctuation and at the ":-" before a variable's default, and drop trailing slashes.
  const words = text
    .replaceAll(":-", " ")
    .split(/[\s"'=:,{}[\]]+/)
    .map((word) => word.replace(/(.)\/$/, "$1"));
  // An entry such as "./data: bind" in x-skep-mounts keeps the path a bind mount.
  if (words.some((word, at) => word === relativePath && words[at + 1] === "bind")) return false;
  if (words.includes(relativePath)) return true;
  if (words.includes(path)) return false;
  // Neither spelling occurs, so part of the path may come from a variable.
  if (isWithin(path, folder)) return true;
  if (isUnderParent && text.includes("..")) return true;
  const outsideFolders = words.filter((word) => /^\.\.\/.*\w/.test(word)); // Such as "../../shared".
  return outsideFolders.some((outside) => isWithin(relativePath, outside));
}

function folderVolumes(host: ProjectHostInfo): DockerVolumeJson[] {
  const { project, volumes, copies, paths } = host;
  const written = [...projectPaths(host)].filter(([, path]) => mayHaveData(path, host));
  const roots = written.filter(
    ([, path]) => !written.some(([, other]) => other !== path && isWithin(path, other)),
  );
  const projectCopies = copies.filter(
    ({ labels }) => labels[stackLabel] === project && folderLabelsIn(labels).folder,
  );
  const taken = new Set(
    [...volumes.map(({ Name }) => Name), ...projectCopies.map(({ name }) => name)].map((name) =>
      name.toLowerCase(),
    ),
  );
  return roots.map(([relativePath, path]) => {
    const baseName = `${project}_${slugOfPath(relativePath)}`;
    const existing = projectCopies.find(
      ({ labels }) => folderLabelsIn(labels).folder === relativePath,
    );
    const isTaken = taken.has(baseName.toLowerCase());
    const name =
      existing?.name ?? (isTaken ? `${baseName}-${suffixOfPath(relativePath)}` : baseName);
    taken.add(name.toLowerCase());
    const isFile = paths.get(path)?.type === "file";
    return volumeAt(project, name, path, {
      [folderLabel]: relativePath,
      ...(isFile && { [fileLabel]: "true" }),
    });
  });
}

/** Any existing path may hold data, except a config file that is unchanged since its container was created. */
function mayHaveData(path: string, { paths, containers }: ProjectHostInfo): boolean {
  const found = paths.get(path);
  if (found === undefined) return false;
  const isConfigFile = found.type === "file" && configFilePattern.test(path);
  if (!isConfigFile) return true;
  return containers.some(
    ({ Mounts, Created = 0 }) =>
      Mounts?.some(({ Source }) => Source === path) && found.changedAtMs >= Created * 1000,
  );
}

function anonymousVolumes({
  project,
  containers,
  volumes,
  paths,
}: ProjectHostInfo): DockerVolumeJson[] {
  const found = new Map<string, DockerVolumeJson>();
  // With `volumes_from`, several containers share a volume. The oldest comes last, and so determines the name.
  for (const container of containers) {
    const replica = replicaOf(container);
    for (const { Name = "", Destination } of container.Mounts ?? []) {
      const path = volumes.find((volume) => volume.Name === Name)?.Mountpoint;
      if (!replica || !path || !isAnonymousName(Name) || paths.get(path)?.type === "empty-folder")
        continue;
      const name = managedVolumeName(project, replica.service, Destination, replica.slot);
      found.set(Name, volumeAt(project, name, path, {}));
    }
  }
  return [...found.values()];
}

function volumeAt(
  project: string,
  Name: string,
  Mountpoint: string,
  labels: Copy["labels"],
): DockerVolumeJson {
  return {
    Name,
    Driver: "local",
    Mountpoint,
    Labels: { ...labels, [stackLabel]: project },
    Options: null,
  };
}
