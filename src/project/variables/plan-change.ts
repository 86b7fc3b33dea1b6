import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { scheduleIn } from "../../api/syntax/service-labels.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { InputsJson } from "../../api/wire/variables.ts";
import { presentSpec, type UpContext } from "../meaning/draft.ts";
import { objectName, scopedName, serviceNameOf } from "../names.ts";
import { compareSpecs } from "../plan/compare-specs.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { type FileRequestJson, fileRequests } from "../specs/stack-objects.ts";
import { serviceSpecOf } from "../specs/stack-service.ts";
import { dotenvsOf, isEnvFile, valuesIn } from "./env-texts.ts";
import { patchSpec } from "./patch-spec.ts";
import { publicNames, type Reading, readInputs } from "./read-inputs.ts";
import { overridesOf, storedText } from "./stored-files.ts";

/** What these keys become depends on the project's folder, or on the order of the whole release. */
const folderKeys = ["volumes", "tmpfs", "secrets", "configs", "networks", "depends_on"] as const;
const noIds = { secrets: new Map<string, string>(), configs: new Map<string, string>() };

/** What a change of variables does to a running stack. */
export interface ChangePlan {
  readonly model: StackModel;
  /** Only the services and files that change. */
  readonly specs: readonly ServiceSpecJson[];
  readonly secrets: readonly FileRequestJson[];
  readonly configs: readonly FileRequestJson[];
  /** The services with a profile that would change, but must not do their work again unasked. */
  readonly skipped: readonly string[];
  /** The variables that were set, and that neither the files nor a service take. */
  readonly unused: readonly string[];
}

/** Stands for those of a release that has recorded none. */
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

/** A service as a change of variables finds it. */
export type ChangedService = Pick<ServiceJson, "Spec" | "Stopped" | "ServiceStatus">;

/** Pure: the variables to which two inputs give different values, in any file. */
export function differingNames(from: InputsJson, to: InputsJson): string[] {
  const paths = new Set(
    [from, to].flatMap(({ Files, Imports }) =>
      [...Files.filter(isEnvFile), ...(Imports?.Files ?? [])].map(({ Path }) => Path),
    ),
  );
  const valuesAt = (inputs: InputsJson, path: string) => {
    const kept = inputs.Files.findLast((one) => isEnvFile(one) && one.Path === path);
    return valuesIn(storedText(inputs, path, kept?.Text) ?? "");
  };
  const [old, now] = [from, to].map((inputs) => {
    const overrides = new Map(Object.entries(overridesOf(inputs, "")));
    const values = new Map([...overrides].map(([name, value]) => [name, [value]]));
    for (const [name, value] of [...paths].flatMap((path) => [...valuesAt(inputs, path)]))
      if (!overrides.has(name)) values.set(name, [...(values.get(name) ?? []), value]);
    return values;
  });
  const names = new Set([...(now?.keys() ?? []), ...(old?.keys() ?? [])]);
  return [...names].filter((name) => !isDeepStrictEqual(old?.get(name), now?.get(name)));
}

/** Pure: inputs whose stored variables were changed, ready for a release. The last deploy's shell no longer overrides `names`. */
export function settledInputs(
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

/** Pure: the plan, or why only a deploy can apply the change. Throws the errors that the new values cause in the files. */
export function planChange(
  from: InputsJson,
  to: InputsJson,
  services: readonly ChangedService[],
  given: UpContext,
): ChangePlan | { readonly obstacle: string } {
  const { stack } = given;
  if (!from.Files.some(({ Kind }) => Kind === "compose"))
    return { obstacle: "the release has not recorded its compose files" };
  if (differingNames(from, to).includes("COMPOSE_PROFILES"))
    return { obstacle: "COMPOSE_PROFILES chooses which services run" };
  const chosen = { ...given, profiles: from.Profiles };
  const withProfile = [
    ...(replay(from, { ...given, profiles: [] }).model.up?.inactive.keys() ?? []),
  ];
  const context = { ...chosen, named: withProfile.filter((key) => presentSpec(given, key)) };
  const [before, after] = [replay(from, context), replay(to, context)];
  if (before.problems.errors.length > 0)
    return { obstacle: "the recorded compose files cannot be read by themselves" };
  if (
    after.problems.errors.some(({ kind }) => kind === "missing-file") ||
    [...after.missing].some((path) => !before.missing.has(path))
  )
    return { obstacle: "the change names another file of the project" };
  after.problems.check();
  const { model } = after;
  const obstacle = obstacleOf(before.model, model);
  if (obstacle !== undefined) return { obstacle };
  const changedFiles = (kind: "secrets" | "configs") => {
    const old = fileRequests(stack, before.model[kind]);
    return fileRequests(stack, model[kind]).filter((one, at) => !isDeepStrictEqual(one, old[at]));
  };
  const files = { secrets: changedFiles("secrets"), configs: changedFiles("configs") };
  const probes = probeOf(to, after, context);
  const specs: ServiceSpecJson[] = [];
  const skipped: string[] = [];
  for (const service of model.services) {
    const running = services.find(({ Spec }) => Spec.Name === scopedName(stack, service.name));
    if (running === undefined) continue;
    const wanted = serviceSpecOf(stack, service, model, noIds);
    const spec = [before.model, ...probes].reduce((patched, other) => {
      const same = other.services.find(({ name }) => name === service.name) ?? service;
      return patchSpec(patched, serviceSpecOf(stack, same, other, noIds), wanted, to.Changed);
    }, running.Spec);
    const getsFile = (["secrets", "configs"] as const).some((kind) =>
      service.fields[kind]?.some(({ source = "" }) =>
        files[kind].some(
          ({ Name }) => Name === objectName(stack, source, model[kind][source] ?? {}),
        ),
      ),
    );
    if (!getsFile && compareSpecs(running.Spec, spec, () => undefined).length === 0) continue;
    const key = withProfile.find((one) => serviceNameOf(stack, one) === spec.Name);
    if (key !== undefined && wouldRunAgain(running)) skipped.push(key);
    else if (running.Stopped)
      return { obstacle: `service ${spec.Name} is stopped, and a release would start it` };
    else specs.push(spec);
  }
  const isUsed = ([name, value]: readonly [string, string]) =>
    after.asked.has(name) ||
    model.services.some(({ fields }) => fields.environment?.[name] === value);
  const unused = Object.entries(overridesOf(to, stack)).filter(
    (one) => to.Changed.includes(one[0]) && !isUsed(one),
  );
  return { model, specs, skipped, ...files, unused: unused.map(([name]) => name) };
}

// A variable may be set to the value that it has, while its field was changed by hand. Another value shows which fields
// use it. A number is valid in most of them.
function probeOf(to: InputsJson, { asked, model }: Reading, context: UpContext): StackModel[] {
  const names = to.Changed.filter((name) => Object.hasOwn(to.Stored, name) && asked.has(name));
  if (names.length === 0) return [];
  const others = names.map((name) => [name, to.Stored[name] === "7" ? "8" : "7"]);
  const probe = replay({ ...to, Stored: { ...to.Stored, ...Object.fromEntries(others) } }, context);
  return probe.problems.errors.length > 0 || obstacleOf(probe.model, model) ? [] : [probe.model];
}

// A rollback runs no work again by itself, and its services come without a status.
function wouldRunAgain({ Spec, Stopped, ServiceStatus }: ChangedService): boolean {
  if (ServiceStatus === undefined) return false;
  if (Stopped) return true;
  if (Spec.Mode.ReplicatedJob ?? Spec.Mode.GlobalJob)
    return scheduleIn(Spec.Labels).cron === undefined;
  const { Condition = "any" } = Spec.TaskTemplate.RestartPolicy ?? {};
  return Condition === "none" || (Condition === "on-failure" && ServiceStatus.RunningTasks === 0);
}

// The content of a secret's file is not recorded. It is the same in both readings, which is all that counts.
function replay(inputs: InputsJson, context: UpContext): Reading {
  const { Files, Folder: folder, Shell } = inputs;
  const ofKind = (kind: string) =>
    Files.filter(({ Kind }) => Kind === kind).map(({ Path, Text }) => ({ file: Path, text: Text }));
  const shell = new Map(Object.entries({ ...Shell, COMPOSE_PROJECT_NAME: context.stack }));
  const dotenvs = dotenvsOf(Files);
  const source = {
    folder,
    sources: ofKind("compose"),
    envFiles: (dotenvs.length > 0 ? dotenvs : [{ Path: ".env", Text: "" }]).map(
      ({ Path, Text }) => ({ file: resolve(folder, Path), text: Text }),
    ),
    otherFiles: Files,
    shell: (name: string) => shell.get(name),
    readBytes: (path: string) => Buffer.from(path),
    readText: (path: string, isEnv: boolean) =>
      ofKind(isEnv ? "env" : "other").find(({ file }) => resolve(folder, file) === path)?.text,
  };
  return readInputs(source, inputs, context, true);
}

function obstacleOf(before: StackModel, after: StackModel): string | undefined {
  const differs = (part: (model: StackModel) => unknown) =>
    !isDeepStrictEqual(part(before), part(after));
  if (differs(({ services }) => services.map(({ name }) => name)))
    return "the change concerns which services run";
  for (const [at, { name, build }] of after.services.entries()) {
    const buildOf = ({ services, secrets }: StackModel) => [
      services[at]?.build,
      services[at]?.fields.image,
      build?.secrets?.map(({ source = "" }) => secrets[source]),
    ];
    if (build && differs(buildOf)) return `the change concerns the build of service ${name}`;
    const key = folderKeys.find((one) => differs(({ services }) => services[at]?.fields[one]));
    if (key !== undefined) return `the change concerns the ${key} of service ${name}`;
  }
  const definitions = (files: StackModel["secrets"]) =>
    Object.entries(files).map(([key, file]) => [key, { ...file, data: null, content: null }]);
  const section =
    (["volumes", "networks", "backup", "paths"] as const).find((one) =>
      differs((model) => model[one]),
    ) ??
    (["secrets", "configs"] as const).find((one) => differs((model) => definitions(model[one])));
  return section && `the change concerns the ${section} of the stack`;
}
