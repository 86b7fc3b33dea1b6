import { relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { InputFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { scopedName } from "../../names.ts";
import type { Finding } from "../../undo-checks/finding.ts";
import { dotenvsOf, isDotenvFile, isEnvFile, valuesIn, withoutNames } from "../env-texts.ts";
import { envFilePathsOf } from "../read-inputs.ts";
import { fileFinder } from "../record-owners.ts";
import {
  causeOf,
  type Deployer,
  isAboutOwnFile,
  isShadowed,
  type VariableChange,
  variableFindings,
} from "../source-findings.ts";
import {
  type Definitions,
  type EnvFileCopy,
  fileDefinitions,
  gitOwner,
  interpolationFiles,
  isProjectVariable,
  referenceDefinitions,
  type VariableSource,
} from "../sources.ts";
import { type Redeploy, secretVariables } from "./build-records.ts";
import { type InputGroup, withStoredValues } from "./input-groups.ts";
import { lostFiles } from "./lost-files.ts";
import { differingServices, hasComposeFiles, replay, runtimePart, wholeService } from "./replay.ts";

type Reading = Redeploy["reading"];

/** A set of variables that resolve through the same files, as the last deploy and this one see them. */
interface Scope {
  readonly names: readonly string[];
  readonly before: Definitions;
  readonly after: Definitions;
  readonly oldFiles: readonly EnvFileCopy[];
  readonly files: readonly EnvFileCopy[];
}

type Change = VariableChange & {
  readonly oldValue: string | undefined;
  /** The old value's file, if this deploy does not read it. */
  readonly unreadFile: string | undefined;
};

/** The checkout that deploys. Paths are relative to the project's folder. */
export interface DeployingCheckout extends Pick<Deployer, "is"> {
  /** Whether the stack's releases name no other checkout. */
  readonly isSole: boolean;
  exists(path: string): boolean;
}

/**
 * Reports the values that this deploy would take from another source than before. `deployed` are full service names.
 * `missedFiles` are the earlier `--env-file`s without which a value changes, and `shadowed` the variables that the
 * shell takes over from a file.
 */
export function changedVariables(
  { reading, groups }: Redeploy,
  deployed: readonly string[],
  checkout: DeployingCheckout,
): { findings: Finding[]; missedFiles: string[]; shadowed: string[] } {
  const { stack } = reading.context;
  const [last, ...earlier] = groups;
  const { inferredFiles } = reading;
  const lastInputs = inferredFiles ? { ...reading.inputs, Files: inferredFiles } : last.inputs;
  const hasRecord = lastInputs.Folder !== "";
  if (!hasRecord) return { findings: [], missedFiles: [], shadowed: [] };
  const all = reading.model.services.map(({ name }) => scopedName(stack, name));
  // Changes made with `skep env` since the last deploy are intentional, so apply them to the baseline.
  const baselineOf = (inputs: InputsJson) => withStoredValues(stack, inputs, reading.inputs);
  const deployer = deployerOf(checkout, baselineOf(lastInputs), reading, all);
  const findChanges = ({ inputs, services }: InputGroup) => {
    if (services.length === 0) return [];
    const previous = baselineOf(inputs);
    const notable = (scope: Scope) =>
      changesIn(scope, deployer)
        .map((change) => ({ ...change, cause: causeOf(change, deployer) }))
        .filter((change) => change.cause ?? change.unreadFile ?? isShadowed(change));
    return [
      ...withEffect(notable(referenceScope(previous, reading)), reading, services),
      ...envFileScopes(previous, reading, services).flatMap(notable),
    ];
  };
  const isEarlier = (name: string) => earlier.some(({ services }) => services.includes(name));
  const changes = [
    ...findChanges({ inputs: lastInputs, services: deployed.filter((name) => !isEarlier(name)) }),
    ...earlier.flatMap(({ inputs, services }) =>
      findChanges({ inputs, services: services.filter((name) => deployed.includes(name)) }),
    ),
  ];
  // The release stores this checkout's files for all services, also for those that it skips. So they are always compared
  // with the last deploy's.
  const isWhole = earlier.length === 0 && all.every((name) => deployed.includes(name));
  const ofAll = isWhole ? changes : findChanges({ inputs: lastInputs, services: all });
  const reported = [
    ...ofAll.filter(isAboutOwnFile),
    ...changes.filter((change) => !isAboutOwnFile(change)),
  ].flatMap(({ cause, ...change }) => (cause ? { ...change, cause } : []));
  // The baseline has today's store, so it does not show what a cleared store has taken from the running services.
  const lost = lostFiles(lastInputs, reading.inputs, reading).map(
    (path): Finding => ({
      kind: "variable",
      text: `has no values for ${path}, which the store no longer supplies; deploy with them, or store them again with \`skep env import\``,
    }),
  );
  return {
    findings: [...variableFindings(stack, reported), ...lost],
    missedFiles: changes.flatMap(({ unreadFile }) => unreadFile ?? []),
    shadowed: changes.filter(isShadowed).map(({ name }) => name),
  };
}

// The stack has had a private file if it supplies a running value, or is a co-owner's copy of one that does. A checkout
// that nobody shares the stack with may bring any file.
function deployerOf(
  { is, isSole, exists }: DeployingCheckout,
  previous: InputsJson,
  reading: Reading,
  services: readonly string[],
): Deployer {
  const isShared = previous.Files.flatMap(({ Owner, LineOwners = {} }) => [
    Owner,
    ...Object.values(LineOwners),
  ]).some((owner) => owner !== "" && owner !== gitOwner && !is(owner));
  if (isSole && !isShared) return { is, hasSupplied: () => true };
  const { model, inputs } = reading;
  // Every checkout has a build token of its own.
  const tokens = model.services.flatMap((service) => secretVariables(model, service));
  const scopes = [referenceScope(previous, reading), ...envFileScopes(previous, reading, services)];
  const running = scopes.flatMap(({ before, oldFiles }) =>
    namesIn(oldFiles)
      .filter((name) => isProjectVariable(name) && !tokens.includes(name))
      .flatMap((name) => before(name)[0]?.source ?? [])
      .filter((source) => source.kind === "private")
      .filter(({ checkout, path }) => is(checkout) || isCoOwner(is, copyAt(oldFiles, path)))
      .map(({ path }) => path),
  );
  const pathsIn = ({ Files }: InputsJson) => Files.filter(isEnvFile).map(({ Path }) => Path);
  // Pipes and temporary files, which are outside of the project, get a new path each time.
  const isOutside = (path: string) => path.startsWith("../");
  const isRenamed = (from: string, to: string) =>
    !pathsIn(previous).includes(to) && (!exists(from) || (isOutside(from) && isOutside(to)));
  const renamed = previous.Files.flatMap((file) =>
    (is(file.Owner) || isCoOwner(is, file)) && !pathsIn(inputs).includes(file.Path)
      ? file.Path
      : [],
  );
  return {
    is,
    hasSupplied: (path) => running.includes(path) || renamed.some((old) => isRenamed(old, path)),
  };
}

function isCoOwner(is: Deployer["is"], file: InputFileJson | undefined): boolean {
  return file?.CoOwners?.some(is) ?? false;
}

function copyAt(
  files: readonly EnvFileCopy[],
  path: string | undefined,
): InputFileJson | undefined {
  return files.find((file) => file.path === path)?.copy;
}

function changesIn({ names, before, after, oldFiles, files }: Scope, deployer: Deployer): Change[] {
  return names.flatMap((name) => {
    const [old, now] = [before(name)[0], after(name)[0]];
    if (old?.value === now?.value) return [];
    const oldPath = old?.source.kind === "shell" ? undefined : old?.source.path;
    const file = files.find(({ path }) => path === oldPath);
    // A stored release may name a checkout as the source of a tracked file.
    const from: VariableSource | undefined =
      old?.source.kind === "private" && file?.copy?.Owner === gitOwner
        ? { kind: "git", path: old.source.path }
        : old?.source;
    const to = now?.source;
    const isLineMissing =
      from?.kind === "private" &&
      !after(name).some(({ source }) => source.kind !== "shell" && source.path === oldPath);
    const isOwnValue = to?.kind === "private" && deployer.is(to.checkout);
    const lackingFile = isLineMissing ? file?.path : undefined;
    return {
      name,
      from,
      to,
      ownFile: isOwnValue ? to.path : lackingFile,
      isCoOwned: isCoOwner(deployer.is, copyAt(oldFiles, oldPath)),
      oldValue: old?.value,
      unreadFile: oldPath && !file && to?.kind !== "shell" ? oldPath : undefined,
    };
  });
}

function namesIn(files: readonly EnvFileCopy[]): string[] {
  return [...new Set(files.flatMap(({ copy }) => [...valuesIn(copy?.Text ?? "").keys()]))];
}

// The variables of references such as `${NAME}`.
function referenceScope(previous: InputsJson, reading: Reading): Scope {
  const oldFiles = interpolationFiles(previous);
  const files = interpolationFiles(reading.inputs);
  return {
    names: [...reading.referenced].filter(isProjectVariable),
    before: referenceDefinitions(previous, oldFiles),
    after: referenceDefinitions(reading.inputs, files),
    oldFiles,
    files,
  };
}

// The variables of each service's `env_file`, and of each env file that no service lists, such as that of an `include`.
function envFileScopes(
  previous: InputsJson,
  reading: Reading,
  services: readonly string[],
): Scope[] {
  const { inputs, context, envFileUsers, referenced } = reading;
  const findPrevious = fileFinder(previous, inputs.FolderInRepository);
  const findCurrent = fileFinder(inputs, inputs.FolderInRepository);
  const scopeOf = (paths: readonly string[], isUsed: (name: string) => boolean): Scope => {
    const oldFiles = paths.map((path) => ({ path, copy: findPrevious("env", path) }));
    const files = paths.map((path) => ({ path, copy: findCurrent("env", path) }));
    return {
      names: namesIn([...oldFiles, ...files]).filter(isUsed),
      before: fileDefinitions(previous, oldFiles),
      after: fileDefinitions(inputs, files),
      oldFiles,
      files,
    };
  };
  const users = envFileUsers.map((service) => ({
    service,
    paths: envFilePathsOf(service).map((path) => relative(inputs.Folder, path)),
  }));
  const unlisted = inputs.Files.filter(
    (file) =>
      isEnvFile(file) &&
      !isDotenvFile(file) &&
      !users.some(({ paths }) => paths.includes(file.Path)),
  );
  return [
    ...users
      .filter(({ service }) => services.includes(scopedName(context.stack, service.name)))
      .map(({ service: { fields }, paths }) =>
        scopeOf(paths, (name) => !Object.hasOwn(fields.environment ?? {}, name)),
      ),
    ...unlisted.map(({ Path }) => scopeOf([Path], (name) => referenced.has(name))),
  ];
}

// Re-reads the project with each old value, and keeps the variables that make a difference to the services.
function withEffect<T extends Change>(
  changes: readonly T[],
  { inputs, context, variables }: Reading,
  services: readonly string[],
): readonly T[] {
  if (changes.length === 0 || !hasComposeFiles(inputs)) return changes;
  const { model } = replay(inputs, context);
  const buildSecretNames = model.services.flatMap((service) => secretVariables(model, service));
  return changes.filter(({ name, oldValue }) => {
    // The inputs may spell the same value differently, or omit it if it comes from the shell.
    if (oldValue === variables(name)) return false;
    const old = replay(withValue(inputs, name, oldValue), context).model;
    // Build secrets such as tokens differ between checkouts, so ignore their effect on the build.
    const part = buildSecretNames.includes(name) ? runtimePart : wholeService;
    return (
      !isDeepStrictEqual(old.backup, model.backup) ||
      differingServices(context.stack, services, [old, model], part).length > 0
    );
  });
}

function withValue(inputs: InputsJson, name: string, value: string | undefined): InputsJson {
  const { [name]: _, ...Shell } = inputs.Shell;
  if (value !== undefined) return { ...inputs, Shell: { ...Shell, [name]: value } };
  // A service's copy of `.env` must lose the line too, or `restoredDotenvs` takes the copy for outdated.
  const paths = dotenvsOf(inputs.Files).map(({ Path }) => Path);
  const Files = inputs.Files.map((file) =>
    isEnvFile(file) && paths.includes(file.Path)
      ? { ...file, Text: withoutNames(file.Text, [name]) }
      : file,
  );
  return { ...inputs, Shell, Files };
}
