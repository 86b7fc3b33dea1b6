import { relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { redacted } from "../../api/syntax/variables/redacted.ts";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { InputFileJson, InputsJson, StackValuesJson } from "../../api/wire/variables.ts";
import { lastOfEach } from "../../base/lists.ts";
import { envVariables } from "../load/load.ts";
import { Problems } from "../problems.ts";
import type { UpContext } from "../semantics/draft.ts";
import { noInputs } from "./changed-inputs.ts";
import { isEnvFile } from "./env-texts.ts";
import { fillStore, type LineUse, withoutDeployedLines } from "./fill/fill-store.ts";
import { withMovedFiles } from "./fill/moved-files.ts";
import { type Store, wasInShell, withShellSource } from "./fill/source-records.ts";
import type { LoadedCheckout } from "./loaded-checkout.ts";
import { withInferredInputs } from "./migrations/infer-files.ts";
import { withCopiesInStore } from "./migrations/recorded-copies.ts";
import { checkOutsidePaths, withLocalPaths } from "./outside-paths.ts";
import { EnvFiles } from "./read-env-files.ts";
import {
  type Checkout,
  type LoadedProject,
  type ProjectSource,
  publicNames,
  readInputs,
} from "./read-inputs.ts";
import { lineUses, recordOf } from "./record-env-files.ts";
import { replacedIn } from "./replaced.ts";
import { gitOwner, isProjectVariable } from "./sources.ts";
import { importedAt, isDeployed, overridesOf, storedDotenvs, storedNames } from "./stored-files.ts";

/** Larger compose files are not recorded in the release, so `skep env` cannot apply changes without a checkout. */
const recordedLengthMax = 512 * 1024;
/** An env file can name another through an `include`, so each reading may come across further files. */
const readingsMax = 8;

type ContextOf = (setting: Variables) => UpContext;

/** Reads a project for a deploy. `contextOf` is a callback because the active profiles depend on the variables. */
export function readCheckout(
  checkout: Checkout,
  values: StackValuesJson,
  contextOf: ContextOf,
): LoadedCheckout {
  // A release without inputs has only its interpolated compose text, from which the env files must be inferred.
  const { inferred, unknown } = values.Compose
    ? withInferredInputs(checkout, values, contextOf(settingOf(checkout, values)))
    : { inferred: values, unknown: [] };
  const before = withCopiesInStore(inferred);
  const last = before.Inputs ?? noInputs;
  const envFiles = new EnvFiles(checkout, last);
  const fill = (useOf?: (name: string) => LineUse) => fillFrom(checkout, before, envFiles, useOf);
  const read = (store: Store) => readWith(checkout, { before, store }, envFiles, contextOf);
  let trial = read(fill().store);
  for (let count = 1; count < readingsMax; count++) {
    const { store } = fill();
    if (isDeepStrictEqual(store, trial.store)) break;
    trial = read(store);
  }
  const useOf = lineUses(trial.reading);
  const { store, outcomes } = fill(useOf);
  // The trial may have its lines in another order, which matters if they refer to each other.
  const isExact = trial.reading.problems.errors.length > 0 || hasValuesOf(trial.store, store);
  const { reading, paths, context, setting, shell } = isExact ? trial : read(store);
  const readAlone = (watched: Checkout) => readInputs(watched, { Stored: {} }, context, true);
  checkOutsidePaths(checkout, paths, () => withLocalPaths(checkout, readAlone).paths);
  const inShell = [...reading.referenced].filter(isProjectVariable).flatMap((name) => {
    const value = checkout.shell(name);
    return value === undefined ? [] : [[name, value] as const];
  });
  const files = [...envFiles.local.map((file) => recordOf(file, useOf)), ...envFiles.retained];
  // Keep recording the env files that services of inactive profiles may need.
  const inactiveFiles = last.Files.filter(
    (file) =>
      reading.model.up?.inactive.size &&
      file.Kind === "env" &&
      !files.some((candidate) => isSame(candidate, file)),
  );
  const texts = checkout.sources.map(({ text }) => text);
  const inputs: InputsJson = {
    ...noInputs,
    Stored: store.Stored,
    Imports: store.Imports,
    PublicNames: publicNames(context.stack, texts, store.Stored),
    Shell: shellValues(reading, shell),
    Folder: checkout.folder,
    FolderInRepository: checkout.folderInRepository,
    Profiles: context.profiles,
    Files: [...composeFiles(checkout, reading), ...files, ...inactiveFiles],
  };
  return {
    ...reading,
    context,
    checkout: checkout.owner,
    setting,
    inputs,
    store: { before, after: withShellSource(store, checkout.owner, inShell) },
    outcomes,
    staleInShell: inShell.flatMap(([name]) => (shell(name) === undefined ? name : [])),
    ownFiles: envFiles,
    unknown,
  };
}

// Without `useOf`, the result is a trial with all lines, which shows the lines that the project uses.
function fillFrom(
  checkout: Checkout,
  before: StackValuesJson,
  { all, local }: EnvFiles,
  useOf: ((name: string) => LineUse) | undefined,
): ReturnType<typeof fillStore> {
  const moved = withMovedFiles(before, before.Inputs ?? noInputs, all, checkout);
  const store = local
    .flatMap(({ Owner, Path }) => (Owner === gitOwner ? Path : []))
    .reduce(withoutDeployedLines, moved);
  // A `.env` that is also an `env_file` counts as the latter, which comes last.
  const files = lastOfEach(local, ({ Path }) => Path)
    .filter(({ Owner }) => Owner !== gitOwner)
    .map(({ Kind, Path, Text }) => ({
      path: Path,
      text: Text,
      ...(Kind !== "env" && useOf && { useOf }),
    }));
  const filler = { checkout: checkout.owner, isTrial: !useOf };
  return fillStore(store, files, filler);
}

function readWith(
  checkout: Checkout,
  { before, store }: { readonly before: StackValuesJson; readonly store: Store },
  envFiles: EnvFiles,
  contextOf: ContextOf,
) {
  const { folder } = checkout;
  const dotenvs = storedDotenvs(before, folder, envFiles.dotenvs);
  const isReplaced = replacedIn(
    before,
    dotenvs.map(({ file }) => relative(folder, file)),
  );
  const shell: Variables = (name) => {
    const value = checkout.shell(name);
    const isStale =
      value !== undefined && isReplaced(name, value) && wasInShell(before, name, value);
    return isStale ? undefined : value;
  };
  const source = {
    ...checkout,
    shell,
    envFiles: envFiles.dotenvs,
    otherFiles: before.Inputs?.Files.filter(isEnvFile) ?? [],
    readText: (path: string, isEnv: boolean) =>
      isEnv ? envFiles.read(path) : checkout.readText(path, false),
  };
  const setting = settingOf(source, store);
  const context = contextOf(setting);
  const allowMissingEnvFiles = storedNames(before).some((name) => !isDeployed(before, name));
  const { project: reading, paths } = withLocalPaths(source, (watched) =>
    readInputs(watched, store, context, allowMissingEnvFiles),
  );
  return { reading, paths, context, setting, shell, store };
}

function hasValuesOf(trial: Store, { Imports }: Store): boolean {
  return Imports.Files.every(({ Path, Values }) =>
    Object.entries(Values).every(
      ([name, value]) => importedAt(trial, Path)?.Values[name] === value,
    ),
  );
}

function settingOf({ folder, envFiles, shell }: ProjectSource, store: Store): Variables {
  const stack = shell("COMPOSE_PROJECT_NAME") ?? "";
  const overrides = new Map(Object.entries(overridesOf(store, stack)));
  return envVariables(
    storedDotenvs(store, folder, envFiles),
    (name) => shell(name) ?? overrides.get(name),
    // Parse as Compose does. Errors are reported later, when the project is read.
    new Problems(true),
  );
}

function isSame(a: InputFileJson, b: InputFileJson): boolean {
  return a.Kind === b.Kind && a.Path === b.Path;
}

function composeFiles({ sources }: Checkout, { files }: LoadedProject): InputFileJson[] {
  const all = [
    ...sources.map(({ file, text }) => ({ Kind: "compose", Path: file, Text: text, Owner: "" })),
    ...files.filter((file) => !isEnvFile(file)),
  ];
  return all.reduce((sum, { Text }) => sum + Text.length, 0) > recordedLengthMax ? [] : all;
}

// The shell variables to record. Values that only builds or secrets use are redacted. The others are readable in
// configs and specs anyway.
function shellValues({ referenced, model }: LoadedProject, shell: Variables): InputsJson["Shell"] {
  const publicText = JSON.stringify([
    model.services.map(({ fields }) => ({ ...fields, build: null })),
    Object.values(model.configs).map(({ file, data }) => (file ? "" : data?.toString())),
    model.volumes,
    model.networks,
  ]);
  const sensitive = [
    ...model.services.flatMap(({ build }) => Object.values(build?.args ?? {})),
    ...Object.values(model.secrets).map(({ environment }) => environment && shell(environment)),
  ];
  const entries = [...referenced].flatMap((name) => {
    const value = shell(name);
    if (value === undefined) return [];
    const jsonEscaped = JSON.stringify(value).slice(1, -1);
    const isToken =
      sensitive.some((text) => text?.includes(value)) && !publicText.includes(jsonEscaped);
    return [[name, isToken && name !== "COMPOSE_PROJECT_NAME" ? redacted : value]];
  });
  return Object.fromEntries(entries);
}
