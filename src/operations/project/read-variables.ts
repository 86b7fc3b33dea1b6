import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { decodeText } from "../../base/decode-text.ts";
import { checkoutName } from "../../client/connection/client-name.ts";
import { findGitRoot, gitTracks } from "../../project/checkout/git-ignored.ts";
import { checkStackName } from "../../project/names.ts";
import { copiedStored } from "../../project/variables/edit-stored.ts";
import { withCopiesInStore } from "../../project/variables/migrations/recorded-copies.ts";
import type { Checkout } from "../../project/variables/read-inputs.ts";
import { secretValues, storedNames } from "../../project/variables/stored-files.ts";
import type { OperationSession } from "../session.ts";
import { readValuesIfAllowed } from "../stacks/stored-values.ts";
import type { DeployValues, Project } from "./project.ts";
import { readBytes } from "./read-files.ts";

/**
 * Reads the stack's variables and, on its first deploy, copies those of the stack `from`. Registers them for redaction.
 */
export async function readDeployValues(
  session: OperationSession,
  { stack, sources }: Project,
  from: string | undefined,
): Promise<DeployValues> {
  if (from !== undefined) checkStackName(from);
  const current = await readValuesIfAllowed(session, stack);
  session.hide?.(current?.Hidden ?? []);
  if (from === undefined || current?.Release) return { values: current, current, lines: [] };
  const source = withCopiesInStore(await session.client.variables.values(from));
  const { Inputs, Compose, Release } = source;
  if (Release === 0 && storedNames(source).length === 0)
    throw new Error(
      `--env-from: stack ${from} has neither variables nor a release; \`skep env set -p ${from} KEY=VALUE\` gives it a variable`,
    );
  session.hide?.(secretValues(source, [stack, ...sources.map(({ text }) => text)]));
  const { Stored, Imports } = copiedStored(current ?? { Stored: {} }, source);
  const currentNames = current ? storedNames(current) : [];
  const names = storedNames(source).filter((name) => !currentNames.includes(name));
  const values = {
    Stored,
    Imports,
    Revision: current?.Revision,
    Release: 0,
    Hidden: [],
    ...(Compose && { Compose }),
    ...(Inputs && { Inputs }),
  };
  const line = `Stack ${stack} starts with the variables of stack ${from}: ${names.join(", ") || "none is stored"}`;
  return { values, current, lines: [line] };
}

/** The project with the environment and the files of this machine. */
export function checkoutOf(
  { sources, folder, envFiles = [], variables }: Project,
  isWithheld = (_: string) => false,
): Checkout {
  const visibleEnvFiles = envFiles.map((file) =>
    file.text !== "" && isWithheld(file.file) ? { ...file, text: "" } : file,
  );
  const shell = new Map(Object.entries({ ...process.env, ...variables }));
  const root = repositoryOf(folder) ?? folder;
  // A path exists with a trailing slash only if it is a directory.
  const isUnavailable = (file: string) =>
    !existsSync(file) || existsSync(`${file}/`) || isWithheld(file);
  return {
    sources,
    folder,
    envFiles: visibleEnvFiles,
    readBytes: (path) => (isWithheld(path) ? undefined : readBytes(path)),
    shell: (name) => shell.get(name),
    readText(path, isEnvFile) {
      const bytes = isEnvFile && isWithheld(path) ? undefined : readBytes(path);
      return bytes && decodeText(bytes, path);
    },
    lacksDotenv:
      envFiles.length > 0 &&
      visibleEnvFiles.every(({ file, text }) => text === "" && isUnavailable(file)),
    folderInRepository: relative(root, folder),
    owner: checkoutName(root),
    isTracked: (path) => (findGitRoot(folder) === undefined ? undefined : gitTracks(folder, path)),
  };
}

function repositoryOf(folder: string): string | undefined {
  if (existsSync(join(folder, ".git"))) return folder;
  return folder === dirname(folder) ? undefined : repositoryOf(dirname(folder));
}
