import { isDeepStrictEqual } from "node:util";
import type { InputsJson, StoredJson, VariableChangeJson } from "../../api/wire/variables.ts";
import { isEnvFile, valuesIn } from "./env-texts.ts";
import type { Store } from "./fill/source-records.ts";
import { publicNames } from "./read-inputs.ts";
import { overridesOf, storedText } from "./stored-files.ts";

/** Empty inputs (the files and variables that a deploy read), for a release that recorded none. */
export const noInputs: InputsJson = {
  Stored: {},
  Changed: [],
  BasedOn: 0,
  PublicNames: [],
  Shell: {},
  Folder: "",
  FolderInRepository: "",
  Profiles: [],
  Files: [],
};

/** The names of the variables whose values differ between two sets of inputs, in any env file or override. */
export function differingNames(from: InputsJson, to: InputsJson): string[] {
  const paths = new Set(
    [from, to].flatMap(({ Files, Imports }) =>
      [...Files.filter(isEnvFile), ...(Imports?.Files ?? [])].map(({ Path }) => Path),
    ),
  );
  const valuesAt = (inputs: InputsJson, path: string) => {
    const recorded = inputs.Files.findLast((file) => isEnvFile(file) && file.Path === path);
    return valuesIn(storedText(inputs, path, recorded?.Text) ?? "");
  };
  // A variable has one value for each env file that sets it, unless an override replaces them all.
  const valuesByName = (inputs: InputsJson) => {
    const overrides = new Map(Object.entries(overridesOf(inputs)));
    const values = new Map([...overrides].map(([name, value]) => [name, [value]]));
    const fromFiles = [...paths].flatMap((path) => [...valuesAt(inputs, path)]);
    for (const [name, value] of fromFiles)
      if (!overrides.has(name)) values.set(name, [...(values.get(name) ?? []), value]);
    return values;
  };
  const [old, now] = [valuesByName(from), valuesByName(to)];
  const names = new Set([...now.keys(), ...old.keys()]);
  return [...names].filter((name) => !isDeepStrictEqual(old.get(name), now.get(name)));
}

/**
 * Prepares inputs for a new release after the stored variables in `names` have changed. Drops the shell values recorded
 * for them, which would otherwise still take precedence.
 */
export function finalizeInputs(
  stack: string,
  inputs: InputsJson,
  names: readonly string[],
): InputsJson {
  const texts = inputs.Files.flatMap(({ Kind, Text }) => (Kind === "compose" ? Text : []));
  const Shell = Object.fromEntries(
    Object.entries(inputs.Shell).filter(([name]) => !names.includes(name)),
  );
  return { ...inputs, Shell, PublicNames: publicNames(stack, texts, inputs.Stored) };
}

/** The change that turns the stored variables `before` into `after`. */
export function storeChange(
  before: StoredJson,
  { Stored, Imports, Sources = [], Former }: Store,
): Pick<VariableChangeJson, "Set" | "Unset" | "Imports"> {
  return {
    Set: Object.fromEntries(
      Object.entries(Stored).filter(([name, value]) => before.Stored[name] !== value),
    ),
    Unset: Object.keys(before.Stored).filter((name) => !Object.hasOwn(Stored, name)),
    Imports: { ...Imports, Sources, ...(Former && { Former }) },
  };
}
