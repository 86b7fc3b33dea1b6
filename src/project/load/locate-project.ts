import { dirname, join, relative, resolve } from "node:path";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import { invalidArgument } from "../../base/errors.ts";
import { Problems } from "../problems.ts";
import { type ComposeSource, envVariables, type Files } from "./load.ts";

/** In the order in which Compose looks for them. */
const defaultFileNames = [
  "compose.yaml",
  "compose.yml",
  "docker-compose.yml",
  "docker-compose.yaml",
];

/** The flags by which a command chooses a project. */
export interface ProjectFlags {
  readonly file?: readonly string[] | undefined;
  readonly projectName?: string | undefined;
  readonly envFile?: readonly string[] | undefined;
  readonly projectDirectory?: string | undefined;
}

/** The command's working directory, environment and file system. Paths are absolute. */
export interface LocalEnvironment extends Files {
  readonly currentFolder: string;
  readonly environment: Variables;
  exists(path: string): boolean;
}

export interface ProjectLocation {
  /** The compose files, relative to the current folder. Empty if there is no project. */
  readonly paths: readonly string[];
  /** The base folder for relative paths in the compose files. */
  readonly folder: string;
  readonly envFiles: readonly ComposeSource[];
  /** The variables from the environment and the env files. */
  readonly variables: Variables;
  /** An override file that `docker compose` would read but Skep does not. It usually holds development settings. */
  readonly unreadOverride: string | undefined;
}

/** Finds the files of a project by the rules of Compose. Throws INVALID_ARGUMENT. */
export function locateProject(flags: ProjectFlags, local: LocalEnvironment): ProjectLocation {
  const { currentFolder, environment } = local;
  const projectDirectory =
    flags.projectDirectory && resolveExisting("--project-directory", flags.projectDirectory, local);
  // Without a compose file, the placeholder "-" (standard input) yields the current folder.
  const folderOf = ([first = "-"]: readonly string[]) =>
    projectDirectory || dirname(resolve(currentFolder, first));
  const isComposeMode = true;
  // Discard errors in env files here. They are reported later, when the compose files are loaded.
  const variablesOf = (files: readonly ComposeSource[]) =>
    envVariables(files, environment, new Problems(isComposeMode));
  const read = (file: string) => ({ file, text: local.read(file) ?? "" });
  const flagFiles = (flags.file ?? []).flatMap((path) => path.split(","));
  const startFolder = folderOf(flagFiles);
  const chosenEnvFiles = namedEnvFiles(flags, local)?.map(read);
  // The first folder's `.env` takes precedence. A later one only adds the variables that the first lacks.
  const envFilesIn = (...folders: string[]) =>
    chosenEnvFiles ??
    [...new Set(folders)].map((envFolder, index) => ({
      ...read(join(envFolder, ".env")),
      isFallback: index > 0,
    }));
  // An env file may name the compose files, and their folder may have another `.env`.
  const startVariables = variablesOf(envFilesIn(startFolder));
  const named = flagFiles.length > 0 ? flagFiles : listedFiles(startVariables, local);
  const found = named.length > 0 ? undefined : nearestFile(startFolder, local);
  const paths = found === undefined ? named : [relative(currentFolder, found)];
  const folder = folderOf(paths);
  const envFiles = envFilesIn(startFolder, folder);
  const override = found && findOverrideFile(dirname(found), local);
  const unreadOverride = override && relative(currentFolder, override);
  return { paths, folder, envFiles, variables: variablesOf(envFiles), unreadOverride };
}

function findOverrideFile(folder: string, local: LocalEnvironment): string | undefined {
  return defaultFileNames
    .map((name) => join(folder, name.replace(".", ".override.")))
    .find(local.exists);
}

/**
 * Which orphans (services no longer in the compose files) a deploy removes. "released" means only the orphans that
 * belong to the stack's current release.
 */
export function pruneModeOf(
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

function listedFiles(variables: Variables, local: LocalEnvironment): string[] {
  const separator = variables("COMPOSE_PATH_SEPARATOR") || ":";
  const paths = listOf(variables("COMPOSE_FILE")?.replaceAll(separator, ","));
  for (const path of paths) if (path !== "-") resolveExisting("COMPOSE_FILE", path, local);
  return paths;
}

// Undefined means the default `.env`. An empty list means no env file at all.
function namedEnvFiles(flags: ProjectFlags, local: LocalEnvironment): string[] | undefined {
  if (flags.envFile?.length)
    return flags.envFile.map((path) => resolveExisting("--env-file", path, local));
  const listed = listOf(local.environment("COMPOSE_ENV_FILES"));
  if (listed.length > 0)
    return listed.map((path) => resolveExisting("COMPOSE_ENV_FILES", path, local));
  return isOn(local.environment("COMPOSE_DISABLE_ENV_FILE")) ? [] : undefined;
}

function nearestFile(folder: string, local: LocalEnvironment): string | undefined {
  const found = defaultFileNames.map((name) => join(folder, name)).find(local.exists);
  return found ?? (folder === dirname(folder) ? undefined : nearestFile(dirname(folder), local));
}

function resolveExisting(option: string, path: string, local: LocalEnvironment): string {
  const absolute = resolve(local.currentFolder, path);
  const expectsFolder = option === "--project-directory";
  // With a trailing slash, `exists` is true only for folders.
  if (local.exists(absolute) && local.exists(`${absolute}/`) === expectsFolder) return absolute;
  const message = `${option} names "${path}", but there is no ${expectsFolder ? "folder" : "file"} ${absolute}`;
  throw invalidArgument(message);
}

function listOf(text: string | undefined): string[] {
  return (text ?? "")
    .split(",")
    .map((item) => item.trim())
    .filter(Boolean);
}
