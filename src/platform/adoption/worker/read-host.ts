import { readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { ifPresent, isEmptyFolder } from "../../../worker/volumes/files.ts";
import type { DockerContainer } from "./docker-engine.ts";
import { isAnonymousName, workingDirLabel } from "./project.ts";
import { type HostPathInfo, type ProjectHostInfo, projectPaths } from "./unnamed-data.ts";

const filesLabel = "com.docker.compose.project.config_files";
/** A larger compose file counts as missing. */
const fileBytesMax = 1024 * 1024;

/** Completes the information from Docker's API with the project's compose files and the state of its paths on disk. */
export async function readHost(
  known: Omit<ProjectHostInfo, "paths" | "text">,
): Promise<ProjectHostInfo> {
  const { containers, volumes, copies } = known;
  const text = await readProjectText(containers);
  const mounted = containers.flatMap(({ Mounts }) => Mounts?.map(({ Name }) => Name) ?? []);
  const bindPaths = projectPaths({ containers, text }).values();
  const anonymousVolumePaths = volumes
    .filter(({ Name }) => isAnonymousName(Name) && mounted.includes(Name))
    .map(({ Mountpoint }) => Mountpoint);
  const partlyAdoptedPaths = copies.flatMap(({ adoption }) => adoption?.source ?? []);
  const paths = new Map<string, HostPathInfo>();
  for (const path of [...bindPaths, ...anonymousVolumePaths, ...partlyAdoptedPaths]) {
    const stats = await ifPresent(stat(path));
    if (!stats?.isFile() && !stats?.isDirectory()) continue;
    let type: HostPathInfo["type"] = "file";
    if (stats.isDirectory()) type = (await isEmptyFolder(path)) ? "empty-folder" : "folder";
    paths.set(path, { type, changedAtMs: stats.mtimeMs });
  }
  return { ...known, paths, text };
}

/** Concatenates the project's compose files and .env. Undefined if any compose file is missing. */
async function readProjectText(
  containers: readonly DockerContainer[],
): Promise<string | undefined> {
  const labels = containers.find(({ Labels }) => Labels?.[filesLabel])?.Labels;
  if (!labels) return undefined;
  const read = async (name: string) => {
    const path = resolve(labels[workingDirLabel] ?? "/", name);
    const stats = await stat(path).catch(() => undefined);
    return stats?.isFile() && stats.size <= fileBytesMax ? await readFile(path, "utf8") : undefined;
  };
  const texts = await Promise.all((labels[filesLabel] ?? "").split(",").map(read));
  return texts.includes(undefined) ? undefined : [...texts, await read(".env")].join("\n");
}
