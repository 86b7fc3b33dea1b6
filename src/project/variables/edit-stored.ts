import { variableProblem } from "../../api/syntax/variables/limits.ts";
import {
  type ImportedFileJson,
  type ImportsJson,
  type InputFileJson,
  noImports,
  type StoredJson,
  type ValuesJson,
} from "../../api/wire/variables.ts";
import {
  envText,
  isEnvFile,
  linesIn,
  valuesIn,
  withoutNames,
  withPlaceholders,
} from "./env-texts.ts";
import { layeredText } from "./layered-text.ts";
import {
  importedAt,
  importedFile,
  markOf,
  overridesOf,
  storedNames,
  storedText,
} from "./stored-files.ts";

/**
 * A `skep env` command. These edit the variables that the cluster stores for a stack: single values, which override
 * every env file, and env files. The file with the path "" holds values that belong to no project file.
 */
export type EnvCommand =
  | { readonly kind: "set"; readonly values: ValuesJson }
  | { readonly kind: "unset"; readonly names: readonly string[]; readonly fromFiles: boolean }
  | { readonly kind: "clear" }
  | { readonly kind: "import"; readonly file: ImportedFileJson };

type Edited<Stored> = Stored & { readonly Imports: ImportsJson };

/** Applies a command to the store, or to a release's snapshot of it. `released` are that release's files. */
export function applyCommand<Stored extends StoredJson>(
  stored: Stored,
  command: EnvCommand,
  released: readonly InputFileJson[],
): Edited<Stored> {
  const inGit = (path: string) =>
    released.findLast((file) => isEnvFile(file) && file.Path === path)?.Text;
  switch (command.kind) {
    case "set": {
      const Stored = { ...stored.Stored, ...command.values };
      return withMarks({ ...stored, Stored }, Object.keys(command.values), "set");
    }
    case "unset": {
      const unset = withoutVariables(stored, command.names, inGit);
      const names = command.names.filter((name) => markOf(stored, name) !== "removed");
      return withMarks(unset, names, command.fromFiles ? "removed" : undefined);
    }
    case "clear":
      return { ...stored, Stored: {}, Imports: noImports };
    case "import":
      return withImport(stored, command.file, inGit(command.file.Path));
  }
}

/** Copies another stack's variables for a new stack. Those that are already stored for it (`own`) take precedence. */
export function copiedStored(own: StoredJson, other: StoredJson): Edited<StoredJson> {
  const names = storedNames(own);
  const { Files, Marks } = own.Imports ?? noImports;
  const rest = withMarks(withoutOverrides(other, names), names, undefined);
  return Files.reduce(
    (copied, { Kind, Path, Text }) =>
      withStoredFile(
        copied,
        importedFile(Kind, Path, layeredText(importedAt(copied, Path)?.Text ?? "", Text)),
      ),
    {
      Stored: { ...rest.Stored, ...own.Stored },
      Imports: { Files: rest.Imports.Files, Marks: { ...rest.Imports.Marks, ...Marks } },
    },
  );
}

/** Replaces or adds a stored file. A file without text is removed. */
export function withStoredFile<Stored extends StoredJson>(
  stored: Stored,
  file: ImportedFileJson,
): Edited<Stored> {
  const { Files, Marks } = stored.Imports ?? noImports;
  const all = importedAt(stored, file.Path)
    ? Files.map((other) => (other.Path === file.Path ? file : other))
    : [...Files, file];
  return { ...stored, Imports: { Files: all.filter(({ Text }) => Text !== ""), Marks } };
}

export function withMarks<Stored extends StoredJson>(
  stored: Stored,
  names: readonly string[],
  mark: "set" | "deployed" | "removed" | undefined,
): Edited<Stored> {
  const { Files, Marks } = stored.Imports ?? noImports;
  const added = names.flatMap((name) => (mark && !variableProblem(name, "") ? [[name, mark]] : []));
  const all = { ...without(Marks, names), ...Object.fromEntries(added) };
  return { ...stored, Imports: { Files, Marks: all } };
}

/** Ends the overrides of these variables. Each stored file gets their values, so that no replaced line is uncovered. */
export function withoutOverrides<Stored extends StoredJson>(
  stored: Stored,
  names: readonly string[],
): Edited<Stored> {
  const ending = Object.entries(overridesOf(stored)).filter(([name]) => names.includes(name));
  return withTexts({ ...stored, Stored: without(stored.Stored, names) }, (path, text, values) => {
    if (path === "") return withoutNames(text, names);
    const lines = ending.filter(
      ([name, value]) => Object.hasOwn(values, name) && values[name] !== value,
    );
    // Quotes would be part of the value in a file of the format "raw".
    const written = lines.map((line) => envText([line], /^[\w./:@+-]*$/.test(line[1])));
    return lines.length > 0 ? layeredText(text, written.join("")) : text;
  });
}

// A placeholder remembers the file of a variable. It would also hide Git's line, which must apply again.
function withoutVariables<Stored extends StoredJson>(
  stored: Stored,
  names: readonly string[],
  inGit: (path: string) => string | undefined,
): Edited<Stored> {
  return withTexts({ ...stored, Stored: without(stored.Stored, names) }, (path, text) => {
    const tracked = valuesIn(inGit(path) ?? "");
    const erased = names.filter((name) => path === "" || tracked.has(name));
    return withPlaceholders(withoutNames(text, erased), names);
  });
}

function withImport<Stored extends StoredJson>(
  stored: Stored,
  { Kind, Path, Text, Values }: ImportedFileJson,
  inGit: string | undefined,
): Edited<Stored> {
  const previous = importedAt(stored, Path)?.Text ?? "";
  const [oldLines, newLines] = [
    linesIn(storedText(stored, Path, inGit) ?? previous),
    linesIn(Text),
  ];
  const names = Object.keys(Values);
  // A single value that belongs to no file may reach services that do not read this one, so it stays a single value.
  const single = names.filter(
    (name) =>
      Path !== "" &&
      Object.hasOwn(stored.Stored, name) &&
      markOf(stored, name) === undefined &&
      !oldLines.has(name),
  );
  // So that a script which imports the same file again does not undo a `set`.
  const staying = names.filter(
    (name) => markOf(stored, name) === "set" && oldLines.get(name) === newLines.get(name),
  );
  const applied = names.filter((name) => !staying.includes(name));
  const changed = applied.filter(
    (name) =>
      Path === "" ||
      Object.hasOwn(stored.Stored, name) ||
      oldLines.get(name) !== newLines.get(name),
  );
  const rest = withoutOverrides(stored, changed);
  const Stored = {
    ...rest.Stored,
    ...without(
      Values,
      names.filter((name) => !single.includes(name)),
    ),
  };
  const file = importedFile(Kind, Path, layeredText(previous, Text));
  return withMarks(withStoredFile({ ...rest, Stored }, file), applied, undefined);
}

function withTexts<Stored extends StoredJson>(
  stored: Stored,
  edit: (path: string, text: string, values: ValuesJson) => string,
): Edited<Stored> {
  const { Files, Marks } = stored.Imports ?? noImports;
  const edited = Files.map(({ Kind, Path, Text, Values }) =>
    importedFile(Kind, Path, edit(Path, Text, Values)),
  );
  return { ...stored, Imports: { Files: edited.filter(({ Text }) => Text !== ""), Marks } };
}

function without(values: ValuesJson, names: readonly string[]): ValuesJson {
  return Object.fromEntries(Object.entries(values).filter(([name]) => !names.includes(name)));
}
