import { existsSync } from "node:fs";
import { basename } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import { checkStackName } from "../compose/names.ts";
import { type ComposeFiles, parseFiles, readComposeFiles } from "../compose/read-files.ts";

/** In the order in which Compose looks for them. */
const usualNames = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const nameVariable = "COMPOSE_PROJECT_NAME";

/** The compose files to deploy, and the name of their stack. */
export interface Project extends ComposeFiles {
  readonly stack: string;
  /** A file that `docker compose` would read too. It usually has settings for development. */
  readonly unreadOverride: string | undefined;
}

/** Reads the given files, or else those of the current folder. Throws INVALID_ARGUMENT. */
export async function openProject(given: readonly string[], name?: string): Promise<Project> {
  if (name !== undefined) checkStackName(name);
  const named =
    given.length > 0 ? given : (process.env["COMPOSE_FILE"] ?? "").split(":").filter(Boolean);
  const paths = named.length > 0 ? named : [usualFile()];
  const files = await readComposeFiles(paths);
  const { model, variables } = parseFiles(files, "print");
  const stack = stackNameOf({
    given: name ?? variables(nameVariable),
    written: model.name,
    folder: files.folder,
  });
  const override = paths[0]?.replace(/\.(ya?ml)$/, ".override.$1") ?? "";
  const unreadOverride = named.length === 0 && existsSync(override) ? override : undefined;
  return { ...files, stack, unreadOverride, variables: { [nameVariable]: stack } };
}

/** The named stack, or else that of the current folder. */
export async function chosenStack(name: string | undefined): Promise<string> {
  if (name !== undefined) return checkStackName(name);
  if (process.env["COMPOSE_FILE"] || usualNames.some(existsSync))
    return (await openProject([])).stack;
  const message = "name a stack, or run the command in the folder of its compose file";
  throw new ClusterError("INVALID_ARGUMENT", message);
}

/** Pure: a given name comes first, then `name` in the files, then the folder's. Throws INVALID_ARGUMENT. */
export function stackNameOf(from: {
  readonly given?: string | undefined;
  readonly written?: string | undefined;
  readonly folder: string;
}): string {
  if (from.given) return checkStackName(from.given);
  const source = from.written ?? basename(from.folder);
  const name = source
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
  if (name !== "") return name;
  const message = `no name of a stack follows from "${source}"; set \`name\` in the compose file, or use -p`;
  throw new ClusterError("INVALID_ARGUMENT", message);
}

function usualFile(): string {
  const found = usualNames.find(existsSync);
  if (found !== undefined) return found;
  const message = `${process.cwd()} has no compose.yaml; change to the project's folder, or name a file with -f`;
  throw new ClusterError("INVALID_ARGUMENT", message);
}
