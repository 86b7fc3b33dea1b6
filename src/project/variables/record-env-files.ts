import { relative, resolve } from "node:path";
import type { InputFileJson, StoredJson } from "../../api/wire/variables.ts";
import { isSameCheckout } from "../checkout/checkout.ts";
import type { ComposeSource } from "../load/load.ts";
import { isDotenvFile, isEnvFile, valuesIn, withPlaceholders } from "./env-texts.ts";
import { withoutOverriddenLines } from "./overridden-lines.ts";
import type { LoadedProject } from "./read-inputs.ts";
import { dotenvsToRecord } from "./record-dotenvs.ts";
import { type FindPrevious, type LocalCheckout, withLineOwners } from "./record-owners.ts";
import { removedNames } from "./stored-files.ts";

/** The env files that a deploy has read, without imported lines. */
export interface OwnFiles {
  /** Those that the checkout has. */
  readonly localFiles: readonly InputFileJson[];
  /** Those that it lacks, as the last deploy recorded them. */
  readonly retainedFiles: readonly InputFileJson[];
  /** The local or retained files that interpolate the compose files. */
  readonly dotenvs: readonly ComposeSource[];
}

/** The env files to record in a release. Imports are not merged in, so that the files apply once those are removed. */
export function envFilesToRecord(
  checkout: LocalCheckout & { readonly lacksDotenv: boolean },
  { localFiles, retainedFiles, dotenvs }: OwnFiles,
  reading: LoadedProject,
  stored: StoredJson,
  findPrevious: FindPrevious,
): InputFileJson[] {
  const previousOf = (kind: string, path: string) =>
    isDotenvFile({ Kind: kind })
      ? (findPrevious(kind, path) ?? findPrevious("dotenv", ""))
      : findPrevious(kind, path);
  const recordable = (kind: string, Path: string, Text: string) =>
    checkout.isTracked(resolve(checkout.folder, Path))
      ? Text
      : withoutOverriddenLines({ Path, Text }, previousOf(kind, Path), stored, (owner) =>
          isSameCheckout(owner, checkout.owner),
        );
  const isImported = (name: string) =>
    stored.Imports?.Files.some(({ Values }) => Object.hasOwn(Values, name)) ?? false;
  const ownDotenvs = dotenvs.map((own) => ({
    ...own,
    names: [...valuesIn(own.text).keys()],
    text: checkout.lacksDotenv
      ? own.text
      : recordable("dotenv-part", relative(checkout.folder, own.file), own.text),
  }));
  const others = reading.files.filter(isEnvFile).flatMap(({ Kind, Path }) => {
    const isCopy = (file: InputFileJson) => file.Kind === Kind && file.Path === Path;
    const local = localFiles.find(isCopy);
    if (local === undefined) return retainedFiles.find(isCopy) ?? [];
    const Text = recordable(Kind, Path, local.Text);
    const recorded = valuesIn(Text);
    const OmittedNames = [...valuesIn(local.Text).keys()].filter((name) => !recorded.has(name));
    return { ...local, Text, ...(OmittedNames.length > 0 && { OmittedNames }) };
  });
  return [
    ...dotenvsToRecord(checkout, ownDotenvs, reading, { findPrevious, isImported }),
    ...others,
  ].map((file) =>
    withLineOwners(
      { ...file, Text: withPlaceholders(file.Text, removedNames(stored)) },
      previousOf(file.Kind, file.Path),
      localFiles,
      checkout,
    ),
  );
}
