import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import type { Command } from "commander";
import { decodeText } from "../../base/decode-text.ts";
import { invalidArgument } from "../../base/errors.ts";
import { checkFileSize, readBounded, readFlagFile, textBytesMax } from "../../base/flag-file.ts";
import type { Project } from "../../operations/project/project.ts";
import { type ComposeFiles, readName } from "../../operations/project/read-files.ts";
import type { ComposeSource } from "../../project/load/load.ts";
import {
  locateProject,
  type ProjectFlags,
  type ProjectLocation,
} from "../../project/load/locate-project.ts";
import { checkStackName } from "../../project/names.ts";
import { collect } from "../session.ts";

export type { ProjectFlags };

const nameVariable = "COMPOSE_PROJECT_NAME";

/** Adds the `ProjectFlags`, skipping long or short flags that the command already defines. */
export function withProjectFlags(
  command: Command,
  { hasEnvFile = true, hasFileLetter = true } = {},
): Command {
  const has = (flag: string) =>
    command.options.some(({ short, long }) => flag === short || flag === long);
  const shortFlagIfFree = (flag: string) => (has(flag) ? "" : `${flag}, `);
  if (!has("--file"))
    command.option(
      `${hasFileLetter ? shortFlagIfFree("-f") : ""}--file <file>`,
      "compose file, or - for standard input; repeat the flag to merge several (default: compose.yaml)",
      collect,
    );
  if (!has("--project-name"))
    command.option(
      `${shortFlagIfFree("-p")}--project-name <stack>`,
      "name of the stack (default: as Compose names the project)",
    );
  if (hasEnvFile && !has("--env-file"))
    command.option(
      "--env-file <file>",
      "variables for the compose file, in place of .env; a later file takes precedence",
      collect,
    );
  if (has("--project-directory")) return command;
  return command.option(
    "--project-directory <folder>",
    "where relative paths start (default: the folder of the first compose file)",
  );
}

/** Reads the project that Compose would find. Throws INVALID_ARGUMENT. */
export async function openProject(flags: ProjectFlags = {}): Promise<Project> {
  if (flags.projectName !== undefined) checkStackName(flags.projectName);
  const location = locate(flags);
  if (location.paths.length > 0) return await readProject(location, flags);
  const message = `${location.folder} has no compose.yaml; change to the project's folder, or name a file with -f`;
  throw invalidArgument(message);
}

/**
 * The stack that `skep deploy` would deploy to, or undefined outside a project. Tolerates errors in the compose files.
 */
export async function projectStack(flags: ProjectFlags = {}): Promise<string | undefined> {
  if (flags.projectName !== undefined) return checkStackName(flags.projectName);
  const location = locate(flags);
  const name = location.variables(nameVariable);
  if (name) return checkStackName(name);
  return location.paths.length > 0 ? (await readProject(location, flags)).stack : undefined;
}

/** The named stack, or else that of the project. Throws INVALID_ARGUMENT. */
export async function resolveStackName(
  name: string | undefined,
  flags: ProjectFlags = {},
): Promise<string> {
  const { projectName = name } = flags;
  if (name !== undefined && name !== projectName)
    throw invalidArgument(`name one stack, not both ${name} and ${projectName}`);
  const stack = await projectStack({ ...flags, projectName });
  if (stack !== undefined) return stack;
  const message = "name a stack, or run the command in the folder of its compose file";
  throw invalidArgument(message);
}

/**
 * Picks the stack name: an explicit name, else `name` in the compose files, else the folder name. Throws
 * INVALID_ARGUMENT.
 */
export function stackNameOf(from: {
  readonly explicit?: string | undefined;
  readonly fromFile?: string | undefined;
  readonly folder: string;
}): string {
  if (from.explicit) return checkStackName(from.explicit);
  const source = from.fromFile ?? basename(from.folder);
  const name = source
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
  if (name !== "") return name;
  const message = `no name of a stack follows from "${source}"; set \`name\` in the compose file, or use -p`;
  throw invalidArgument(message);
}

/** Reads the values of `--compose-file`. Throws INVALID_ARGUMENT. */
export async function readComposeFiles(values: readonly string[] = []): Promise<ComposeFiles> {
  const paths = values.flatMap((path) => path.split(","));
  const first = paths[0];
  if (first === undefined) {
    throw invalidArgument(
      "no compose file is given: name one with -c, or use -c - for standard input",
    );
  }
  const sources: ComposeSource[] = [];
  for (const file of paths) {
    const text =
      file === "-"
        ? decodeText(await readBounded(process.stdin, "standard input"), "standard input")
        : await readFlagFile("--compose-file", file);
    sources.push({ file, text });
  }
  return { sources, folder: first === "-" ? process.cwd() : dirname(resolve(first)) };
}

async function readProject(location: ProjectLocation, chosenBy: ProjectFlags): Promise<Project> {
  const { paths, folder, envFiles, unreadOverride, variables: setting } = location;
  const files = { ...(await readComposeFiles(paths)), folder, envFiles };
  const explicit = chosenBy.projectName ?? setting(nameVariable);
  const fromFile = readName(files);
  const stack = stackNameOf({ explicit, fromFile, folder });
  const isNamedByFolder = !explicit && fromFile === undefined;
  return {
    ...files,
    stack,
    isNamedByFolder,
    setting,
    chosenBy,
    unreadOverride,
    variables: { [nameVariable]: stack },
  };
}

function locate(flags: ProjectFlags): ProjectLocation {
  const environment = new Map(Object.entries(process.env));
  return locateProject(flags, {
    currentFolder: process.cwd(),
    environment: (name) => environment.get(name),
    exists: existsSync,
    read: readEnvFile,
  });
}

// Reads until EOF, because the path may be a pipe, as in `--env-file <(sops -d staging.env)`. Ignores a directory,
// since `.env/` is usually a Python virtualenv.
function readEnvFile(path: string): string | undefined {
  if (!existsSync(path) || existsSync(`${path}/`)) return undefined;
  const bytes = Buffer.alloc(textBytesMax + 1);
  const descriptor = openSync(path, "r");
  try {
    for (let size = 0; ;) {
      const count = readSync(descriptor, bytes.subarray(size));
      if (count === 0) return decodeText(bytes.subarray(0, size), path);
      size += count;
      checkFileSize(size, path);
    }
  } finally {
    closeSync(descriptor);
  }
}
