import { relative, resolve } from "node:path";
import { redacted } from "../../api/syntax/variables/redacted.ts";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { InputFileJson, InputsJson, StackValuesJson } from "../../api/wire/variables.ts";
import { envVariables } from "../load/load.ts";
import { Problems } from "../problems.ts";
import type { UpContext } from "../semantics/draft.ts";
import { isDotenvFile, isEnvFile } from "./env-texts.ts";
import { inferFiles, withInferredValues } from "./migrations/infer-files.ts";
import { checkOutsidePaths, withLocalPaths } from "./outside-paths.ts";
import { type LoadedProject, type ProjectSource, publicNames, readInputs } from "./read-inputs.ts";
import { restoredDotenvs } from "./record-dotenvs.ts";
import { envFilesToRecord } from "./record-env-files.ts";
import { fileFinder } from "./record-owners.ts";
import { overridesOf, storedDotenvs, storedNames } from "./stored-files.ts";

/** Larger compose files are not recorded in the release, so `skep env` cannot apply changes without a checkout. */
const recordedLengthMax = 512 * 1024;

/** A project on this machine. */
export interface Checkout extends ProjectSource {
  /** Whether the default `.env` applies but does not exist. */
  readonly lacksDotenv: boolean;
  readonly folderInRepository: string;
  /** Identifies this checkout. */
  readonly owner: string;
  /** Whether git tracks a file. Undefined without git. */
  isTracked(path: string): boolean | undefined;
}

export interface LoadedCheckout extends LoadedProject {
  readonly context: UpContext;
  /** Looks up settings such as COMPOSE_PROFILES in the shell, the stored variables and the env files. */
  readonly setting: Variables;
  /**
   * The files and variables to record in the release. A file of the kind "dotenv" interpolates the compose files; one
   * of the kind "env" is any other env file, such as a service's `env_file`.
   */
  readonly inputs: InputsJson;
  /** The env files that were read from the checkout. */
  readonly localFiles: readonly InputFileJson[];
  /** The env files that the checkout lacks, retained from the current release (the last successful deploy). */
  readonly retainedFiles: readonly InputFileJson[];
  /** For a release that recorded no inputs: the env files with which it was deployed, as far as they can be inferred. */
  readonly inferredFiles: readonly InputFileJson[] | undefined;
  /** The variables whose values could not be inferred from a release that recorded no inputs. */
  readonly unknown: readonly string[];
}

/** Reads a project for a deploy. `contextOf` is a callback because the active profiles depend on the variables. */
export function readCheckout(
  checkout: Checkout,
  cluster: StackValuesJson,
  contextOf: (setting: Variables) => UpContext,
): LoadedCheckout {
  const { folder, shell } = checkout;
  const overrides = new Map(
    Object.entries(overridesOf(cluster, shell("COMPOSE_PROJECT_NAME") ?? "")),
  );
  const settingOf = (files: Checkout["envFiles"]) =>
    envVariables(
      storedDotenvs(cluster, folder, files),
      (name) => shell(name) ?? overrides.get(name),
      // Parse as Compose does. Errors are reported later, when the project is read.
      new Problems(true),
    );
  // A release without inputs has only its interpolated compose text, from which the env files must be inferred.
  const lacksInputs = Boolean(cluster.Compose);
  const { files: previousFiles, unknown } = lacksInputs
    ? inferFiles(checkout, checkout.lacksDotenv, cluster, contextOf(settingOf(checkout.envFiles)))
    : { files: cluster.Inputs?.Files.filter(isEnvFile) ?? [], unknown: [] };
  const findPrevious = fileFinder(
    { Files: previousFiles, FolderInRepository: cluster.Inputs?.FolderInRepository ?? "" },
    checkout.folderInRepository,
  );
  const retainedFiles = checkout.lacksDotenv ? restoredDotenvs(previousFiles) : [];
  const localFiles = (checkout.lacksDotenv ? [] : checkout.envFiles).map(({ file, text }) =>
    inputFile("dotenv", relative(folder, file), text),
  );
  const envFiles =
    retainedFiles.length > 0
      ? retainedFiles.map(({ Path, Text }) => ({ file: resolve(folder, Path), text: Text }))
      : checkout.envFiles;
  const readText = (path: string, isEnv: boolean) => {
    const text = checkout.readText(path, isEnv);
    const Path = relative(folder, path);
    const file = isEnv ? findPrevious("env", Path) : undefined;
    if (isEnv && text !== undefined) localFiles.push(inputFile("env", Path, text));
    else if (file !== undefined) retainedFiles.push({ ...file, Path });
    return text ?? file?.Text;
  };
  const setting = settingOf(envFiles);
  const context = contextOf(setting);
  const source = { ...checkout, envFiles, readText, otherFiles: previousFiles };
  const allowMissingEnvFiles = storedNames(cluster).length > 0;
  const { project: reading, paths } = withLocalPaths(source, (watched) =>
    readInputs(watched, cluster, context, allowMissingEnvFiles),
  );
  const readAlone = (watched: Checkout) => readInputs(watched, { Stored: {} }, context, true);
  checkOutsidePaths(checkout, paths, () => withLocalPaths(checkout, readAlone).paths);
  const hasDotenv = !checkout.lacksDotenv || retainedFiles.some(isDotenvFile);
  const ownFiles = { localFiles, retainedFiles, dotenvs: hasDotenv ? envFiles : [] };
  const files = envFilesToRecord(checkout, ownFiles, reading, cluster, findPrevious);
  // Keep recording the env files that services of inactive profiles may need.
  const inactiveFiles = reading.model.up?.inactive.size
    ? previousFiles.filter(
        (file) => file.Kind === "env" && !files.some((candidate) => isSame(candidate, file)),
      )
    : [];
  const texts = checkout.sources.map(({ text }) => text);
  const inputs: InputsJson = {
    Stored: cluster.Stored,
    Imports: cluster.Imports,
    // A deploy changes no stored variables, and is not a delta against an earlier release.
    Changed: [],
    BasedOn: 0,
    PublicNames: publicNames(context.stack, texts, cluster.Stored),
    Shell: shellValues(reading, shell),
    Folder: folder,
    FolderInRepository: checkout.folderInRepository,
    Profiles: context.profiles,
    Files: [...composeFiles(checkout, reading), ...files, ...inactiveFiles],
  };
  return {
    ...reading,
    context,
    setting,
    inputs,
    localFiles,
    retainedFiles,
    inferredFiles: lacksInputs ? withInferredValues(checkout, files, cluster, context) : undefined,
    unknown,
  };
}

function inputFile(Kind: string, Path: string, Text: string): InputFileJson {
  return { Kind, Path, Text, Owner: "" };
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
