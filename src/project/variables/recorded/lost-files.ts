import { relative, resolve } from "node:path";
import type { ImportedFileJson, InputFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { isDotenvFile, isEnvFile } from "../env-texts.ts";
import type { LoadedProject } from "../read-inputs.ts";
import { importedAt, removedNames, storedNames } from "../stored-files.ts";

type Project = Pick<LoadedProject, "envFileUsers" | "missing" | "referenced" | "variables">;

/**
 * The env files that the store has supplied in `from`, as imports or by standing in for them, and for which `to` has no
 * recorded values instead. `project` is read from `to`.
 */
export function lostFiles(from: InputsJson, to: InputsJson, project: Project): string[] {
  const imports = (from.Imports?.Files ?? []).filter(
    (file) => !importedAt(to, file.Path) && !isRecorded(file, from, to, project),
  );
  const hasEmptiedStore = storedNames(from).length > 0 && storedNames(to).length === 0;
  const required = project.envFileUsers
    .flatMap(({ fields }) => fields.env_file ?? [])
    .flatMap(({ path = "", required = true }) =>
      required && project.missing.has(path) ? path : [],
    );
  const paths = [
    ...imports.map(({ Path }) => Path || "the imported variables"),
    ...(hasEmptiedStore ? required.map((path) => relative(to.Folder, path)) : []),
  ];
  return [...new Set(paths)];
}

function isRecorded(
  { Path, Values }: ImportedFileJson,
  from: InputsJson,
  to: InputsJson,
  { missing, referenced, variables }: Project,
): boolean {
  if (missing.has(resolve(to.Folder, Path))) return false;
  const removed = removedNames(to);
  const names = Object.keys(Values).filter((name) => !removed.includes(name));
  const used = names.filter((name) => referenced.has(name));
  const unset = used.filter((name) => variables(name) === undefined);
  // `.env` may be recorded twice: for references, and as an `env_file`.
  const copiesIn = ({ Files }: InputsJson, isKind: (file: InputFileJson) => boolean) =>
    Files.filter((copy) => isKind(copy) && copy.Path === Path);
  const omitsAny = (copies: readonly InputFileJson[], wanted: readonly string[]) =>
    copies.some(({ OmittedNames = [] }) => OmittedNames.some((name) => wanted.includes(name)));
  if (copiesIn(to, isEnvFile).length === 0) return used.length === 0 || unset.length < used.length;
  return (
    !omitsAny(copiesIn(from, isDotenvFile), unset) &&
    !omitsAny(
      copiesIn(to, ({ Kind }) => Kind === "env"),
      names,
    )
  );
}
