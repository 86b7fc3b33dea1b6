import { normalize, relative, resolve } from "node:path";
import { readBounded, readFlagBytes } from "../../base/flag-file.ts";
import { checkoutOf } from "../../operations/project/read-variables.ts";
import { type OperationSession, warning } from "../../operations/session.ts";
import type { EnvTarget } from "../../operations/variables/apply-change.ts";
import { noContext } from "../../project/semantics/draft.ts";
import { invalid } from "../../project/values/values.ts";
import { checkEnvFile } from "../../project/variables/check-env-file.ts";
import type { EnvCommand } from "../../project/variables/edit-stored.ts";
import { isEnvFile, valuesIn } from "../../project/variables/env-texts.ts";
import { type FileRole, roleOf } from "../../project/variables/import-role.ts";
import { readInputs } from "../../project/variables/read-inputs.ts";
import { importedFile } from "../../project/variables/stored-files.ts";
import { openProject, type ProjectFlags } from "../project/open-project.ts";

export interface ImportFlags extends ProjectFlags {
  readonly as?: string;
}

/** A file that `env import` has read. */
export interface EnvImport {
  /** The stack that the command or the file names, if any does. */
  readonly projectName: string | undefined;
  commandFor(target: EnvTarget): EnvCommand;
}

/** Reads the file of `skep env import`. Throws INVALID_ARGUMENT. */
export async function readEnvImport(
  session: OperationSession,
  file: string,
  flags: ImportFlags,
): Promise<EnvImport> {
  // A relative path of at most 255 characters that does not end in "/" or ".".
  if (flags.as !== undefined && !/^[^/\0][^\0]{0,254}(?<![/.])$/.test(flags.as))
    throw invalid("--as", flags.as, "the path of an env file, relative to the compose file");
  const displayName = file === "-" ? "standard input" : file;
  const bytes = await (file === "-"
    ? readBounded(process.stdin, displayName)
    : readFlagBytes("<file>", file));
  const { warnings, text } = checkEnvFile(bytes, displayName);
  for (const text of warnings) session.emit(warning(text));
  const stackInFile = valuesIn(text).get("COMPOSE_PROJECT_NAME") || undefined;
  const projectName = flags.projectName ?? (process.env["COMPOSE_PROJECT_NAME"] || stackInFile);
  if (stackInFile !== undefined && stackInFile !== projectName)
    session.emit(
      warning(
        `${displayName} names the stack ${stackInFile}, but it goes to ${projectName}, as this command says`,
      ),
    );
  const local = await localFiles({ ...flags, projectName });
  const path = flags.as ? normalize(flags.as) : relative(local.folder, resolve(file));
  // A file that sets COMPOSE_PROJECT_NAME is meant for `--env-file` (kind "dotenv"), not for a service's env_file.
  const asDotenv =
    stackInFile !== undefined && stackInFile === projectName && file !== "-"
      ? [{ Kind: "dotenv", Path: path }]
      : [];
  return {
    projectName,
    commandFor({ values: { Imports, Inputs } }) {
      const storedFiles = [...(Inputs?.Files.filter(isEnvFile) ?? []), ...Imports.Files];
      const known = [...storedFiles, ...local.files];
      const hasDotenv = known.some((role) => role.Kind === "dotenv");
      const candidates = hasDotenv ? known : [...known, ...asDotenv];
      const { Kind, Path } = roleOf(path, candidates, flags.as !== undefined);
      // `Inputs` lists the files that the current release read.
      const isUnread =
        Inputs && ![...Inputs.Files, ...local.files].some((role) => role.Path === Path);
      if (Kind === "env" && isUnread)
        session.emit(
          warning(
            `the stack does not read ${Path}, so these values count only when a deploy names that file`,
          ),
        );
      return { kind: "import", file: importedFile(Kind, Path, text) };
    },
  };
}

// The env files that the local project references, whether or not they exist. Empty outside a project.
async function localFiles(flags: ProjectFlags): Promise<{ folder: string; files: FileRole[] }> {
  const project = await openProject(flags).catch(() => undefined);
  if (project === undefined) return { folder: process.cwd(), files: [] };
  const { folder, stack } = project;
  // Read with all profiles active, without stored variables, and tolerating missing env files.
  const { files, missing } = readInputs(
    checkoutOf(project),
    { Stored: {} },
    { ...noContext, stack, profiles: ["*"] },
    true,
  );
  const roles = (Kind: string, paths: Iterable<string>) =>
    [...paths].map((path) => ({ Kind, Path: relative(folder, resolve(path)) }));
  return {
    folder,
    files: [
      ...files.filter(isEnvFile),
      ...roles("env", missing),
      ...roles("dotenv", flags.envFile ?? []),
    ],
  };
}
