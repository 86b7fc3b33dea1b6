import { relative, resolve } from "node:path";
import { isClientSetting } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson, ProjectInputsJson } from "../../api/wire/variables.ts";
import { dotenvsOf, placeholdersIn, unexpandedValuesIn, withoutNames } from "./env-texts.ts";
import { importedAt, overridesOf, removedNames, storedDotenvs } from "./stored-files.ts";

/** The recorded owner of the lines of a file that git tracks. */
export const gitOwner = "git";

/** Where the value of a variable comes from. `path` is that of an env file, and "" for a single stored value. */
export type VariableSource =
  | { readonly kind: "shell" }
  | { readonly kind: "store" | "git"; readonly path: string }
  /** `checkout` is "" if the release has not recorded it. */
  | { readonly kind: "private"; readonly path: string; readonly checkout: string };

/** A value that one source gives a variable. References to other variables are not expanded. */
export interface Definition {
  readonly source: VariableSource;
  readonly value: string;
}

/** Returns the definitions of a variable in order of precedence. The first one is in effect. */
export type Definitions = (name: string) => Definition[];

/** An env file by its path in the project, with the copy that a deploy has recorded, if there is one. */
export interface EnvFileCopy {
  readonly path: string;
  readonly copy: InputFileJson | undefined;
}

/** Whether a variable is one of the user's, and not one that every deploy looks up. */
export function isProjectVariable(name: string): boolean {
  return name !== "PWD" && !isClientSetting(name);
}

export function ownerOfLine({ Owner, LineOwners = {} }: InputFileJson, name: string): string {
  return Object.hasOwn(LineOwners, name) ? (LineOwners[name] ?? "") : Owner;
}

/** The files that interpolate the compose files, including imported ones. Later files override earlier ones. */
export function interpolationFiles(inputs: ProjectInputsJson): EnvFileCopy[] {
  const [{ Folder }, recorded] = [inputs, dotenvsOf(inputs.Files)];
  const sources = recorded.map(({ Path }) => ({ file: resolve(Folder, Path), text: "" }));
  return storedDotenvs(inputs, Folder, sources).map(({ file }) => {
    const path = relative(Folder, file);
    return { path, copy: recorded.find(({ Path }) => Path === path) };
  });
}

/** The definitions in the store and in `files`, of which later ones override earlier ones. */
export function fileDefinitions(
  inputs: ProjectInputsJson,
  files: readonly EnvFileCopy[],
): Definitions {
  const removed = removedNames(inputs);
  const layers = files.toReversed().flatMap(({ path, copy }): Layer[] => {
    const imported = importedAt(inputs, path)?.Text ?? "";
    const sourceOf = (name: string): VariableSource => {
      const owner = copy ? ownerOfLine(copy, name) : "";
      return owner === gitOwner
        ? { kind: "git", path }
        : { kind: "private", path, checkout: owner };
    };
    return [
      layerOf(imported, removed, () => ({ kind: "store", path })),
      layerOf(copy?.Text ?? "", [...removed, ...placeholdersIn(imported)], sourceOf),
    ];
  });
  const overrides: Layer = {
    values: new Map(Object.entries(overridesOf(inputs))),
    sourceOf: () => ({ kind: "store", path: "" }),
  };
  return (name) =>
    [overrides, ...layers].flatMap(({ values, sourceOf }) => {
      const value = values.get(name);
      return value === undefined ? [] : { source: sourceOf(name), value };
    });
}

/** The definitions that a reference such as `${NAME}` sees. Only there does the shell count. */
export function referenceDefinitions(
  inputs: ProjectInputsJson,
  files: readonly EnvFileCopy[],
): Definitions {
  const inFiles = fileDefinitions(inputs, files);
  const shell = new Map(Object.entries(inputs.Shell));
  return (name) => {
    const value = shell.get(name);
    const inShell: Definition[] =
      value === undefined ? [] : [{ source: { kind: "shell" }, value: String(value) }];
    return [...inShell, ...inFiles(name)];
  };
}

/** Names a source in messages and in `skep env ls`. */
export function sourceTitle(source: VariableSource): string {
  switch (source.kind) {
    case "shell":
      return "the shell";
    case "store":
      return source.path === "" ? "the store" : `the imported ${source.path}`;
    case "git":
      return `${source.path} in Git`;
    case "private":
      return `${source.path} of ${source.checkout || "an earlier deploy"}`;
  }
}

interface Layer {
  readonly values: ReadonlyMap<string, string>;
  sourceOf(name: string): VariableSource;
}

function layerOf(text: string, removed: readonly string[], sourceOf: Layer["sourceOf"]): Layer {
  return { values: unexpandedValuesIn(withoutNames(text, removed)), sourceOf };
}
