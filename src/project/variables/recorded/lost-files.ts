import { relative, resolve } from "node:path";
import type { InputsJson } from "../../../api/wire/variables.ts";
import { valuesIn } from "../env-texts.ts";
import type { LoadedProject } from "../read-inputs.ts";
import { importedAt, storedNames } from "../stored-files.ts";

type Project = Pick<
  LoadedProject,
  "files" | "envFileUsers" | "missing" | "referenced" | "variables"
>;

/**
 * The env files that an emptied store supplied in `from`, and whose used values nothing supplies in `to`. `project` is
 * read from `to`.
 */
export function lostFiles(from: InputsJson, to: InputsJson, project: Project): string[] {
  const { files, missing, referenced, variables } = project;
  const lost = (from.Imports?.Files ?? []).filter(({ Path, Values }) => {
    if (importedAt(to, Path) || (Path === "" && storedNames(to).length > 0)) return false;
    const read = files.find((file) => file.Kind === "env" && file.Path === Path);
    const inFile = valuesIn(read?.Text ?? "");
    const isListed = read !== undefined || missing.has(resolve(to.Folder, Path));
    return Object.keys(Values).some((name) =>
      isListed ? !inFile.has(name) : referenced.has(name) && variables(name) === undefined,
    );
  });
  const required = project.envFileUsers
    .flatMap(({ fields }) => fields.env_file ?? [])
    .flatMap(({ path = "", required = true }) => (required && missing.has(path) ? path : []));
  const hasEmptiedStore = storedNames(from).length > 0 && storedNames(to).length === 0;
  const paths = [
    ...lost.map(({ Path }) => Path || ".env"),
    ...(hasEmptiedStore ? required.map((path) => relative(to.Folder, path)) : []),
  ];
  return [...new Set(paths)];
}
