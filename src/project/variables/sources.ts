import { join, relative, resolve } from "node:path";
import { isClientSetting } from "../../api/syntax/variables/limits.ts";
import type { InputFileJson, InputsJson, ProjectInputsJson } from "../../api/wire/variables.ts";
import { dotenvsOf, placeholdersIn, valuesIn, withoutNames, writtenValuesIn } from "./env-texts.ts";
import { importedAt, overridesOf, removedNames, storedDotenvs } from "./stored-files.ts";

/** The recorded owner of a file that git tracks. */
export const gitOwner = "git";
/** The name under which the console counts as a checkout. */
export const consoleOwner = "console";

/** A value that one source gives a variable. References to other variables are not expanded. */
export interface Definition {
  readonly kind: "shell" | "store" | "git";
  /** That of an env file, and "" for the shell or a single stored value. */
  readonly path: string;
  readonly value: string;
}

/** Returns the definitions of a variable in order of precedence. The first one is in effect. */
export type Definitions = (name: string) => Definition[];

/** An env file by its path in the project, with what a deploy has recorded of it. */
export interface EnvFileCopy {
  readonly path: string;
  readonly copy: InputFileJson | undefined;
}

/** Whether a variable is one of the user's, and not one that every deploy looks up. */
export function isProjectVariable(name: string): boolean {
  return name !== "PWD" && !isClientSetting(name);
}

/** Finds recorded files by their paths in a project that is now in `folderInRepository`, where it may have moved. */
export function fileFinder(
  { Files, FolderInRepository }: Pick<InputsJson, "Files" | "FolderInRepository">,
  folderInRepository: string,
): (kind: string, path: string) => InputFileJson | undefined {
  return (kind, path) => {
    const files = kind === "dotenv" ? dotenvsOf(Files) : Files.filter(({ Kind }) => Kind === kind);
    const repoPath = join(folderInRepository, path);
    return (
      files.find(({ Path }) => join(FolderInRepository, Path) === repoPath) ??
      files.find(({ Path }) => Path === path)
    );
  };
}

/** The definitions in the store and in `files`, of which later ones override earlier ones. */
export function fileDefinitions(
  inputs: ProjectInputsJson,
  files: readonly EnvFileCopy[],
): Definitions {
  const removed = removedNames(inputs);
  const layerOf = (kind: Definition["kind"], path: string, text: string) => {
    const assigned = valuesIn(text);
    const values = [...writtenValuesIn(text)].filter(([name]) => assigned.has(name));
    return { kind, path, values: new Map(values) };
  };
  const layers = [
    { kind: "store" as const, path: "", values: new Map(Object.entries(overridesOf(inputs))) },
    ...files.toReversed().flatMap(({ path, copy }) => {
      const stored = importedAt(inputs, path)?.Text ?? "";
      const hidden = [...removed, ...placeholdersIn(stored)];
      return [
        layerOf("store", path, withoutNames(stored, removed)),
        layerOf("git", path, withoutNames(copy?.Text ?? "", hidden)),
      ];
    }),
  ];
  return (name) =>
    layers.flatMap(({ kind, path, values }) => {
      const value = values.get(name);
      return value === undefined ? [] : { kind, path, value };
    });
}

/** The definitions that a reference such as `${NAME}` sees. Only there does the shell count. */
export function referenceDefinitions(inputs: ProjectInputsJson): Definitions {
  const [{ Folder }, recorded] = [inputs, dotenvsOf(inputs.Files)];
  const sources = (recorded.length > 0 ? recorded : [{ Path: ".env" }]).map(({ Path }) => ({
    file: resolve(Folder, Path),
    text: "",
  }));
  const files = storedDotenvs(inputs, Folder, sources).map(({ file }) => {
    const path = relative(Folder, file);
    return { path, copy: recorded.find(({ Path }) => Path === path) };
  });
  const inFiles = fileDefinitions(inputs, files);
  const shell = new Map(Object.entries(inputs.Shell));
  return (name) => {
    const value = shell.get(name);
    const inShell: Definition[] =
      value === undefined ? [] : [{ kind: "shell", path: "", value: String(value) }];
    return [...inShell, ...inFiles(name)];
  };
}

/** Names a source in messages and in `skep env ls`. */
export function sourceTitle({ kind, path }: Definition): string {
  if (kind === "shell") return "the shell";
  if (kind === "git") return `${path} in Git`;
  return path === "" ? "the store" : `the stored ${path}`;
}
