import { valueDigest } from "../../../api/syntax/variables/digest.ts";
import { variablesMax } from "../../../api/syntax/variables/limits.ts";
import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type {
  InputFileJson,
  ProjectInputsJson,
  StackValuesJson,
  StoredJson,
} from "../../../api/wire/variables.ts";
import { withMarks, withStoredFile } from "../edit-stored.ts";
import {
  dotenvsOf,
  isEnvFile,
  linesIn,
  valuesIn,
  withoutNames,
  writtenValuesIn,
} from "../env-texts.ts";
import {
  digestsOf,
  type Store,
  shellPath,
  withShellSource,
  withSource,
} from "../fill/source-records.ts";
import { layeredText } from "../layered-text.ts";
import { gitOwner, isProjectVariable } from "../sources.ts";
import { importedAt, importedFile, markOf, storedNames } from "../stored-files.ts";

/**
 * Up to 0.8.0, a release held copies of its private env files. Moves them to the store, below what was imported, and
 * makes each line's owner its source. The next change of the store saves that.
 */
export function withCopiesInStore(values: StackValuesJson): StackValuesJson {
  const { Inputs } = values;
  if (Inputs === undefined) return values;
  const copies = copiesOf(Inputs.Files);
  const store = copies.reduce(withOwners, withCopies<Store>(values, copies));
  const Earlier = Inputs.Earlier?.map(withoutCopies);
  return {
    ...values,
    ...withLastShell(store, Inputs),
    ...(copies.length > 0 && { Former: copies.flatMap(digestsIn).slice(0, variablesMax) }),
    Inputs: { ...withoutCopies(Inputs), ...(Earlier && { Earlier }) },
  };
}

// `.env` may be recorded twice: its used lines for references, and all lines as an `env_file`, which come first here.
function copiesOf(files: readonly InputFileJson[]): InputFileJson[] {
  return [...files.filter(({ Kind }) => Kind === "env"), ...dotenvsOf(files)].filter(isCopy);
}

function digestsIn({ Text }: InputFileJson): string[] {
  return [...valuesIn(Text)].map(([name, value]) => valueDigest(name, value));
}

function isCopy(file: InputFileJson): boolean {
  return isEnvFile(file) && file.Owner !== gitOwner && file.Text !== "";
}

function withoutCopies<Inputs extends ProjectInputsJson>(inputs: Inputs): Inputs {
  if (!inputs.Files.some(isCopy)) return inputs;
  const Files = inputs.Files.map((file) => {
    const { LineOwners: _, ...rest } = file;
    return isCopy(file) ? { ...rest, Text: "" } : file;
  });
  return { ...withCopies(inputs, copiesOf(inputs.Files)), Files };
}

function withCopies<Stored extends StoredJson>(
  before: Stored,
  copies: readonly InputFileJson[],
): Stored {
  const known = storedNames(before);
  return copies.reduce((stored, { Path, Text }) => {
    const { Kind = "env", Text: imported } = importedAt(stored, Path) ?? {};
    const names = [...writtenValuesIn(Text).keys()];
    const lines = linesIn(imported ?? "");
    if (imported !== undefined && names.every((name) => lines.has(name))) return stored;
    const file = importedFile(Kind, Path, imported ? layeredText(Text, imported) : Text);
    const deployed = names.filter(
      (name) => !known.includes(name) && markOf(stored, name) !== "removed",
    );
    return withMarks(withStoredFile(stored, file), deployed, "deployed");
  }, before);
}

// An imported line has overridden every checkout's, so the recorded one does not make its checkout a source.
function withOwners(before: Store, { Path, Text, Owner, LineOwners = {} }: InputFileJson): Store {
  const imported = [...linesIn(Text).keys()].filter((name) => markOf(before, name) === undefined);
  const owners = new Map(Object.entries(LineOwners));
  // The checkout that last changed the file has had all of its lines.
  return [...writtenValuesIn(withoutNames(Text, imported))].reduce(
    (store, [name, value]) =>
      [...new Set([Owner, owners.get(name) ?? ""])].filter(Boolean).reduce((next, Checkout) => {
        const digests = digestsOf(next, Checkout, Path);
        if (digests.has(name)) return next;
        return withSource(next, { Checkout, Path }, digests.set(name, valueDigest(name, value)));
      }, store),
    before,
  );
}

// The release does not say whose shell it was. Most are those of CI.
function withLastShell(store: Store, { Shell }: ProjectInputsJson): Store {
  if (store.Sources?.some(({ Path }) => Path === shellPath)) return store;
  const sent = Object.entries(Shell).flatMap(([name, value]) =>
    isRedacted(value) || !isProjectVariable(name) ? [] : [[name, value] as const],
  );
  return withShellSource(store, "CI:", sent);
}
