import { dirname, join, relative, resolve } from "node:path";
import { invalidArgument } from "../../base/errors.ts";
import { Problems } from "../problems.ts";
import { type ComposeSource, envVariables, type Files } from "./load.ts";
import type { Variables } from "./substitute.ts";

/** In the order in which Compose looks for them. */
const usualNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** The flags by which a command chooses a project. */
export interface ProjectFlags {
  readonly file?: readonly string[] | undefined;
  readonly projectName?: string | undefined;
  readonly envFile?: readonly string[] | undefined;
  readonly projectDirectory?: string | undefined;
}

/** What a command sees of the machine on which it runs. Paths are absolute. */
export interface Surroundings extends Files {
  readonly currentFolder: string;
  readonly environment: Variables;
  exists(path: string): boolean;
}

export interface ProjectLocation {
  /** The compose files, relative to the current folder. Empty if there is no project. */
  readonly paths: readonly string[];
  /** Where relative paths in those files start. */
  readonly folder: string;
  readonly envFiles: readonly ComposeSource[];
  /** Those of the environment and of the env files. */
  readonly variables: Variables;
  /** A file that `docker compose` would read too. It usually has settings for development. */
  readonly unreadOverride: string | undefined;
}

/** Pure: finds the files of a project by the rules of Compose. Throws INVALID_ARGUMENT. */
export function locateProject(flags: ProjectFlags, around: Surroundings): ProjectLocation {
  const { currentFolder, environment } = around;
  const chosen =
    flags.projectDirectory && existing("--project-directory", flags.projectDirectory, around);
  const folderOf = ([first = "-"]: readonly string[]) =>
    chosen || dirname(resolve(currentFolder, first));
  // The mistakes in env files are reported with those of the compose files.
  const variablesOf = (files: readonly ComposeSource[]) =>
    envVariables(files, environment, new Problems(true));
  const read = (file: string) => ({ file, text: around.read(file) ?? "" });
  const given = (flags.file ?? []).flatMap((path) => path.split(","));
  const start = folderOf(given);
  const chosenEnvFiles = namedEnvFiles(flags, around)?.map(read);
  const envFilesIn = (...folders: string[]) =>
    chosenEnvFiles ??
    [...new Set(folders)].map((one, index) => ({
      ...read(join(one, ".env")),
      isFallback: index > 0,
    }));
  // An env file may name the compose files, and their folder may have another `.env`.
  const early = variablesOf(envFilesIn(start));
  const named = given.length > 0 ? given : listedFiles(early, around);
  const found = named.length > 0 ? undefined : nearestFile(start, around);
  const paths = found === undefined ? named : [relative(currentFolder, found)];
  const folder = folderOf(paths);
  const envFiles = envFilesIn(start, folder);
  const override =
    found &&
    usualNames
      .map((name) => join(dirname(found), name.replace(".", ".override.")))
      .find(around.exists);
  const unreadOverride = override && relative(currentFolder, override);
  return { paths, folder, envFiles, variables: variablesOf(envFiles), unreadOverride };
}

/** Pure: which of the services that the files do not have are removed by a deploy. */
export function pruneOf(
  flags: { readonly prune?: boolean },
  setting: Variables,
): "all" | "released" | "none" {
  if (flags.prune) return "all";
  if (isOn(setting("COMPOSE_IGNORE_ORPHANS"))) return "none";
  return isOn(setting("COMPOSE_REMOVE_ORPHANS")) ? "all" : "released";
}

function isOn(value: string | undefined): boolean {
  return /^(1|t|true|y)$/i.test(value?.trim() ?? "");
}

function listedFiles(variables: Variables, around: Surroundings): string[] {
  const separator = variables("COMPOSE_PATH_SEPARATOR") || ":";
  const paths = listOf(variables("COMPOSE_FILE")?.replaceAll(separator, ","));
  for (const path of paths) if (path !== "-") existing("COMPOSE_FILE", path, around);
  return paths;
}

function namedEnvFiles(flags: ProjectFlags, around: Surroundings): string[] | undefined {
  if (flags.envFile?.length) return flags.envFile.map((one) => existing("--env-file", one, around));
  const listed = listOf(around.environment("COMPOSE_ENV_FILES"));
  if (listed.length > 0) return listed.map((one) => existing("COMPOSE_ENV_FILES", one, around));
  return isOn(around.environment("COMPOSE_DISABLE_ENV_FILE")) ? [] : undefined;
}

function nearestFile(folder: string, around: Surroundings): string | undefined {
  const found = usualNames.map((name) => join(folder, name)).find(around.exists);
  return found ?? (folder === dirname(folder) ? undefined : nearestFile(dirname(folder), around));
}

function existing(source: string, path: string, around: Surroundings): string {
  const absolute = resolve(around.currentFolder, path);
  const isFolder = source === "--project-directory";
  // Only the path of a folder may end with a slash.
  if (around.exists(absolute) && around.exists(`${absolute}/`) === isFolder) return absolute;
  const message = `${source} names "${path}", but there is no ${isFolder ? "folder" : "file"} ${absolute}`;
  throw invalidArgument(message);
}

function listOf(text: string | undefined): string[] {
  return (text ?? "")
    .split(",")
    .map((item) => item.trim())
    .filter(Boolean);
}
