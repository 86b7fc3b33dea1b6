import type {
  ImportedFileJson,
  InputFileJson,
  InputsJson,
  StoredJson,
  ValuesJson,
} from "../../api/wire/variables.ts";
import { lastOfEach } from "../../base/lists.ts";
import {
  isEnvFile,
  linesIn,
  placeholdersIn,
  valuesIn,
  withoutNames,
  withPlaceholders,
} from "./env-texts.ts";
import { layeredText } from "./layered-text.ts";
import { importedAt, importedFile, overridesOf, storedNames, storedText } from "./stored-files.ts";

/**
 * A `skep env` command. These edit the variables that the cluster stores for a stack: single values, which override
 * every env file, and imported env files. The import with the path "" holds values that belong to no project file.
 */
export type EnvCommand =
  | { readonly kind: "set"; readonly values: ValuesJson }
  | { readonly kind: "unset"; readonly names: readonly string[]; readonly fromFiles: boolean }
  | { readonly kind: "clear" }
  | { readonly kind: "import"; readonly file: ImportedFileJson };

/** The effect of a command on one variable. An empty edit clears both its single value and its mark. */
interface NameEdit {
  /** The new single value, or undefined for none. */
  readonly value?: string | undefined;
  /** Records the last operation: "set", "reset" (back to a file's value) or "removed" (suppressed in all files). */
  readonly mark?: string | undefined;
  /**
   * Where to delete the variable: from the pathless import ("values"), from all imported files ("imports"), or also
   * from the env files that the release recorded ("all").
   */
  readonly deleteFrom?: "values" | "imports" | "all";
}

/**
 * An edit is applied both to the stored variables and to the current release's inputs, which differ after a rollback.
 */
export interface Edit {
  readonly names: ReadonlyMap<string, NameEdit>;
  readonly file?: ImportedFileJson;
}

/** Translates a command into an edit. `released` are the files recorded by the current release. */
export function editOf(
  command: EnvCommand,
  stored: StoredJson,
  released: readonly InputFileJson[],
): Edit {
  const stateOf = variableStates(stored, released.filter(isEnvFile));
  const editEach = (names: readonly string[], edit: (variable: VariableState) => NameEdit) =>
    new Map(names.map((name) => [name, edit(stateOf(name))]));
  switch (command.kind) {
    case "set":
      return {
        names: editEach(Object.keys(command.values), ({ name }) => ({
          value: command.values[name],
          mark: "set",
        })),
      };
    case "unset":
      return {
        names: editEach(command.names, (variable) => unsetEdit(variable, command.fromFiles)),
      };
    case "clear": {
      const { Marks = {}, Files = [] } = stored.Imports ?? {};
      const names = [
        ...storedNames(stored),
        ...Object.keys(Marks),
        ...Files.flatMap(({ Text }) => placeholdersIn(Text)),
      ];
      return { names: editEach(names, () => ({ deleteFrom: "imports" })) };
    }
    case "import": {
      const { Kind, Path, Text, Values } = command.file;
      const previousImport = importedAt(stored, Path)?.Text;
      const deployed = released.findLast((file) => isEnvFile(file) && file.Path === Path)?.Text;
      const oldLines = linesIn(storedText(stored, Path, deployed) ?? previousImport ?? "");
      const newLines = linesIn(Text);
      return {
        file: importedFile(Kind, Path, layeredText(previousImport ?? "", Text)),
        names: editEach(Object.keys(Values), (variable) => {
          const isLineChanged = oldLines.get(variable.name) !== newLines.get(variable.name);
          return importEdit(variable, command.file, isLineChanged);
        }),
      };
    }
  }
}

/** Applies an edit to the stored variables. */
export function applyStoredEdit(
  { Stored, Imports }: StoredJson,
  { names, file }: Edit,
): StoredJson {
  const applyField = (values: ValuesJson, key: "value" | "mark"): ValuesJson => {
    const all = new Map([
      ...Object.entries(values),
      ...[...names].map(([name, edit]) => [name, edit[key]] as const),
    ]);
    return Object.fromEntries(
      [...all].flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
    );
  };
  const files = [...(Imports?.Files ?? []), ...(file ? [file] : [])];
  const Files = lastOfEach(files, ({ Path }) => Path)
    .map(({ Kind, Path, Text }) => {
      const isPathless = Path === "";
      const deleted = [...names].flatMap(([name, { deleteFrom }]) => {
        const appliesHere = deleteFrom === "values" ? isPathless : deleteFrom !== undefined;
        return appliesHere ? name : [];
      });
      const remaining = isPathless
        ? withoutNames(Text, deleted)
        : deleteVariables(Text, deleted, names);
      return importedFile(Kind, Path, remaining);
    })
    .filter(({ Text, Values }) => Object.keys(Values).length + placeholdersIn(Text).length > 0);
  return {
    Stored: applyField(Stored, "value"),
    Imports: { Files, Marks: applyField(Imports?.Marks ?? {}, "mark") },
  };
}

/** Applies an edit to the inputs of a release. */
export function applyInputsEdit(inputs: InputsJson, edit: Edit): InputsJson {
  const deleted = [...edit.names].flatMap(([name, { deleteFrom }]) =>
    deleteFrom === "all" ? name : [],
  );
  const Files = inputs.Files.map((file) =>
    isEnvFile(file) ? { ...file, Text: deleteVariables(file.Text, deleted, edit.names) } : file,
  );
  return { ...inputs, ...applyStoredEdit(inputs, edit), Files };
}

/**
 * Copies another stack's variables for a new stack. Variables that are already stored for it (`own`) take precedence.
 */
export function copiedStored(own: StoredJson, other: StoredJson): StoredJson {
  const stateOf = variableStates(own, []);
  const names = new Map(
    storedNames(own).map((name): [string, NameEdit] => [
      name,
      { ...stateOf(name), deleteFrom: "values" },
    ]),
  );
  let stored = applyStoredEdit(other, { names });
  for (const { Kind, Path, Text } of own.Imports?.Files ?? []) {
    const text = layeredText(importedAt(stored, Path)?.Text ?? "", Text);
    stored = applyStoredEdit(stored, { names: new Map(), file: importedFile(Kind, Path, text) });
  }
  return stored;
}

// Deletes variables from an env file. Those marked "removed" leave a placeholder line.
function deleteVariables(text: string, deleted: readonly string[], edits: Edit["names"]): string {
  const marked = deleted.filter((name) => edits.get(name)?.mark === "removed");
  const unmarked = deleted.filter((name) => !marked.includes(name));
  return withPlaceholders(withoutNames(text, unmarked), marked);
}

interface VariableState extends NameEdit {
  readonly name: string;
  /** The value that overrides all files, if any. */
  readonly override: string | undefined;
  readonly wasRemoved: boolean;
  /** The variable's value in each file that sets it, by path. */
  readonly files: ReadonlyMap<string, string>;
}

function variableStates(
  stored: StoredJson,
  released: readonly InputFileJson[],
): (name: string) => VariableState {
  const values = new Map(Object.entries(stored.Stored));
  const marks = new Map(Object.entries(stored.Imports?.Marks ?? {}));
  const overrides = new Map(Object.entries(overridesOf(stored)));
  const imports = stored.Imports?.Files ?? [];
  const parsed = [...released, ...imports].map(({ Path, Text }) => [Path, valuesIn(Text)] as const);
  const removed = [...released, ...imports].flatMap(({ Text }) => placeholdersIn(Text));
  return (name) => ({
    name,
    wasRemoved: removed.includes(name),
    value: values.get(name),
    mark: marks.get(name),
    override: overrides.get(name),
    files: new Map(
      parsed.flatMap(([path, all]) => (all.has(name) ? [[path, all.get(name) ?? ""]] : [])),
    ),
  });
}

function unsetEdit(
  { mark, override, files, wasRemoved }: VariableState,
  fromFiles: boolean,
): NameEdit {
  const removal = { mark: "removed", deleteFrom: "all" } as const;
  if (fromFiles || (wasRemoved && files.size === 0)) return removal;
  if (mark === "set" || mark === "reset") return files.size > 0 ? { mark: "reset" } : {};
  // Only running services still have the variable. Set no mark, which would suppress it if an env file adds it later.
  if (mark === undefined && override === undefined && files.size === 0)
    return { deleteFrom: "all" };
  // The value was imported. If it overrides a different value in a file, revert to that value. Otherwise remove it.
  const fileValues = [...files].flatMap(([path, value]) => (path === "" ? [] : value));
  const hasOverridden =
    override !== undefined && fileValues.length > 0 && !fileValues.includes(override);
  return hasOverridden ? { mark: "reset", deleteFrom: "values" } : removal;
}

function importEdit(
  { name, value, mark, files }: VariableState,
  { Path, Values }: ImportedFileJson,
  isLineChanged: boolean,
): NameEdit {
  // An import may be stored as single values, which reach every service with an env file if the project does not
  // mention the variable. Keep it a single value, so that those services do not lose it.
  if (value !== undefined && mark !== "set" && files.size === 0 && Path !== "")
    return { value: Values[name] };
  // The import ends an override only if it changes the variable's line and no other file sets the variable. Otherwise
  // ending it would expose the overridden line, or another file's value.
  const isOnlyFile = Path === "" || [...files.keys()].every((key) => key === Path || key === "");
  if (isLineChanged && isOnlyFile) return Path === "" ? {} : { deleteFrom: "values" };
  return mark === "set" ? { value, mark } : {};
}
