import { basename } from "node:path";
import type { ImportedFileJson } from "../../api/wire/variables.ts";
import { invalidArgument } from "../../base/errors.ts";
import { isDotenvFile } from "./env-texts.ts";

/**
 * Identifies an env file by its kind and its path in the project. A "dotenv" file interpolates the compose files. An
 * "env" file is any other, such as a service's `env_file`.
 */
export type FileRole = Pick<ImportedFileJson, "Kind" | "Path">;

/**
 * Decides which project file an imported env file replaces. `path` is relative to the project's folder, and is used as
 * given if `isExplicit`. Otherwise it is matched by path, then by base name. Without a match, the file is imported as
 * values that override all files.
 */
export function roleOf(path: string, known: readonly FileRole[], isExplicit: boolean): FileRole {
  const paths = [...new Set([".env", ...known.map(({ Path }) => Path)])].filter(Boolean);
  const sameBaseName = paths.filter((candidate) => basename(candidate) === basename(path));
  const found = isExplicit || paths.includes(path) ? [path] : sameBaseName;
  if (found.length > 1)
    throw invalidArgument(
      `the project reads ${found.join(" and ")}; say with --as which of them this file is`,
    );
  const [Path] = found;
  if (Path === undefined) return { Kind: "values", Path: "" };
  const dotenvs = known.filter(isDotenvFile);
  const isDotenv =
    dotenvs.length > 0 ? dotenvs.some((dotenv) => dotenv.Path === Path) : Path === ".env";
  return { Kind: isDotenv ? "dotenv" : "env", Path };
}
