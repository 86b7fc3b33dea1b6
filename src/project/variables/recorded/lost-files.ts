import { relative, resolve } from "node:path";
import type { ImportedFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { isDotenvFile } from "../env-texts.ts";
import type { LoadedProject } from "../read-inputs.ts";
import { importedAt, storedNames } from "../stored-files.ts";

/**
 * The env files that the store has supplied in `from`, as imports or by standing in for them, and for which `to` has no
 * recorded values instead. `project` is read from `to`.
 */
export function lostFiles(from: InputsJson, to: InputsJson, project: LoadedProject): string[] {
  const imports = (from.Imports?.Files ?? []).filter(
    (file) => !importedAt(to, file.Path) && !isRecorded(file, to, project),
  );
  const hasEmptiedStore = storedNames(from).length > 0 && storedNames(to).length === 0;
  const required = project.envFileUsers
    .flatMap(({ fields }) => fields.env_file ?? [])
    .flatMap(({ path = "", required = true }) =>
      required && project.missing.has(path) ? path : [],
    );
  const paths = [
    ...imports.map(({ Path }) => Path),
    ...(hasEmptiedStore ? required.map((path) => relative(to.Folder, path)) : []),
  ];
  return [...new Set(paths)];
}

function isRecorded(
  { Kind, Path, Values }: ImportedFileJson,
  { Files, Folder }: InputsJson,
  { missing, referenced }: LoadedProject,
): boolean {
  if (missing.has(resolve(Folder, Path))) return false;
  if (Kind === "dotenv" && !Files.some(isDotenvFile)) return false;
  // `.env` may be recorded twice: for references, and as an `env_file`.
  return Files.filter((copy) => copy.Path === Path).every(
    ({ Kind: use, OmittedNames = [] }) =>
      !OmittedNames.some(
        (name) => Object.hasOwn(Values, name) && (use === "env" || referenced.has(name)),
      ),
  );
}
