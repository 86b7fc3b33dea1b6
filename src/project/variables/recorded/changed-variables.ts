import { relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { InputsJson } from "../../../api/wire/variables.ts";
import { scopedName } from "../../names.ts";
import type { Finding } from "../../undo-checks/finding.ts";
import { dotenvsOf, isDotenvFile, isEnvFile, valuesIn, withoutNames } from "../env-texts.ts";
import { envFilePathsOf } from "../read-inputs.ts";
import { fileFinder } from "../record-owners.ts";
import {
  causeOf,
  type Deployer,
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
import type { Exists } from "./changed-sources.ts";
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
  /** Whether the last deploy would have recorded this variable, had its files defined it. */
  wasUsed(name: string): boolean;
  readonly previousEnvFiles?: readonly string[];
}

type Change = VariableChange & { readonly oldValue: string | undefined };

/** Reports the values that this deploy would take from another source than before. `deployed` are full service names. */
export function changedVariableSources(
  { reading, groups }: Redeploy,
  deployed: readonly string[],
  deployer: Deployer,
  exists: Exists,
): Finding[] {
  const { stack } = reading.context;
  const [last, ...earlier] = groups;
  const { inferredFiles } = reading;
  const lastInputs = inferredFiles ? { ...reading.inputs, Files: inferredFiles } : last.inputs;
  const hasRecord = lastInputs.Folder !== "";
  if (!hasRecord) return [];
  const findChanges = ({ inputs, services }: InputGroup) => {
    if (services.length === 0) return [];
    // Changes made with `skep env` since the last deploy are intentional, so apply them to the baseline.
    const previous = withStoredValues(stack, inputs, reading.inputs);
    const reported = (scope: Scope) =>
      changesIn(scope, deployer).flatMap((change) => {
        const cause = causeOf(change, deployer);
        return cause ? { ...change, cause } : [];
      });
    return [
      ...withEffect(reported(referenceScope(previous, reading, exists)), reading, services),
      ...envFileScopes(previous, reading, services).flatMap(reported),
    ];
  };
  const all = reading.model.services.map(({ name }) => scopedName(stack, name));
  const isEarlier = (name: string) => earlier.some(({ services }) => services.includes(name));
  const skipped = all.filter((name) => !deployed.includes(name));
  const findings = variableFindings(stack, [
    ...findChanges({ inputs: lastInputs, services: deployed.filter((name) => !isEarlier(name)) }),
    ...earlier.flatMap(({ inputs, services }) =>
      findChanges({ inputs, services: services.filter((name) => deployed.includes(name)) }),
    ),
    // The release stores this checkout's files, so they reach skipped services with a later deploy from elsewhere.
    ...findChanges({ inputs: lastInputs, services: skipped }).filter(
      ({ cause }) => cause === "private-file",
    ),
  ]);
  // The baseline has today's store, so it does not show what a cleared store has taken from the running services.
  const lost = lostFiles(lastInputs, reading.inputs, reading).map(
    (path): Finding => ({
      kind: "variable",
      text: `has no values for ${path}, which the store no longer supplies; deploy with them, or store them again with \`skep env import\``,
      isOptIn: true,
    }),
  );
  return [...findings, ...lost];
}

function changesIn(scope: Scope, deployer: Deployer): Change[] {
  const { names, before, after, oldFiles, files } = scope;
  const running = names.flatMap((name) => before(name)[0]?.source ?? []);
  // Whether the running source `a` is `b`, a file or the shell of this checkout. The file may have been renamed.
  const isSameSource = (a: VariableSource, b: VariableSource | undefined) =>
    a.kind === "private" && b?.kind === "private"
      ? deployer.is(a.checkout) && (a.path === b.path || !files.some(({ path }) => path === a.path))
      : a.kind === "shell" && b?.kind === "shell" && deployer.wasLast;
  return names.flatMap((name) => {
    const [old, now] = [before(name)[0], after(name)[0]];
    if (old?.value === now?.value) return [];
    const oldPath = old?.source.kind === "shell" ? undefined : old?.source.path;
    const isTracked = files.find(({ path }) => path === oldPath)?.copy?.Owner === gitOwner;
    // A stored release may name a checkout as the source of a tracked file.
    const from: VariableSource | undefined =
      old?.source.kind === "private" && isTracked
        ? { kind: "git", path: old.source.path }
        : old?.source;
    const to = now?.source;
    const isInOldFile = ({ source }: { source: VariableSource }) =>
      source.kind !== "shell" && source.path === oldPath;
    const isLineMissing = from?.kind === "private" && !after(name).some(isInOldFile);
    const changedPath = to?.kind === "private" && !isLineMissing ? to.path : oldPath;
    const owner = oldFiles.find(({ path }) => path === changedPath)?.copy?.Owner;
    // An empty file has no owner, and neither has one that was inferred from a release without inputs.
    const isForeign = owner
      ? owner !== gitOwner && !deployer.is(owner)
      : owner === "" && from?.kind === "private";
    return {
      name,
      from,
      to,
      oldValue: old?.value,
      isKnownSource: running.some((source) => isSameSource(source, to)),
      isLineMissing,
      replacesForeignFile: isForeign && scope.wasUsed(name),
      previousEnvFiles: oldPath && !(now && isInOldFile(now)) ? scope.previousEnvFiles : undefined,
    };
  });
}

// The variables of references such as `${NAME}`.
function referenceScope(previous: InputsJson, reading: Reading, exists: Exists): Scope {
  const oldFiles = interpolationFiles(previous);
  const files = interpolationFiles(reading.inputs);
  const [oldPaths, paths] = [oldFiles.map(({ path }) => path), files.map(({ path }) => path)];
  return {
    names: [...reading.referenced].filter(isProjectVariable),
    before: referenceDefinitions(previous, oldFiles),
    after: referenceDefinitions(reading.inputs, files),
    oldFiles,
    files,
    wasUsed: (name) => previous.Files.some(({ Text }) => Text.includes(name)),
    ...(!areSameEnvFiles(oldPaths, paths, exists) && { previousEnvFiles: oldPaths }),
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
    const names = [...oldFiles, ...files].flatMap(({ copy }) => [
      ...valuesIn(copy?.Text ?? "").keys(),
    ]);
    return {
      names: [...new Set(names)].filter(isUsed),
      before: fileDefinitions(previous, oldFiles),
      after: fileDefinitions(inputs, files),
      oldFiles,
      files,
      wasUsed: () => true,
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

// Pipes and temporary files get a new path each time, so a vanished path outside the project matches any outside path.
function areSameEnvFiles(
  previous: readonly string[],
  files: readonly string[],
  exists: Exists,
): boolean {
  const isOutside = (path = "") => path.startsWith("../");
  return isDeepStrictEqual(
    previous.map((path, index) =>
      isOutside(path) && isOutside(files[index]) && !exists(path) ? files[index] : path,
    ),
    files,
  );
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
