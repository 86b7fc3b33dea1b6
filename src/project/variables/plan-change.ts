import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import type { InputsJson, ValuesJson, VariableChangeJson } from "../../api/wire/variables.ts";
import { presentSpec, type UpContext } from "../meaning/draft.ts";
import { objectName, scopedName } from "../names.ts";
import { compareSpecs } from "../plan/compare-specs.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { type FileRequestJson, fileRequests } from "../specs/stack-objects.ts";
import { serviceSpecOf } from "../specs/stack-service.ts";
import { isEnvFile, onlyAssignments, valuesIn } from "./env-texts.ts";
import { patchSpec } from "./patch-spec.ts";
import { publicNames, type Reading, readInputs } from "./read-inputs.ts";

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
  /** The variables that were set, and that neither the files nor a service take. */
  readonly unused: readonly string[];
}

/** Pure: the values after a change. */
export function changedValues(
  values: ValuesJson,
  { Set: set, Unset }: VariableChangeJson,
): ValuesJson {
  return {
    ...Object.fromEntries(Object.entries(values).filter(([name]) => !Unset.includes(name))),
    ...set,
  };
}

/** Pure: the inputs after a change. An unset variable also leaves the kept env files, unless it has overridden them. */
export function changedInputs(
  stack: string,
  inputs: InputsJson,
  stored: ValuesJson,
  change: VariableChangeJson,
): InputsJson {
  const Stored = changedValues(inputs.Stored, change);
  const Changed = [...Object.keys(change.Set), ...change.Unset];
  const Files = inputs.Files.map((file) => {
    const values = valuesIn(isEnvFile(file) ? file.Text : "");
    const gone = change.Unset.filter(
      (name) =>
        values.has(name) && (!Object.hasOwn(stored, name) || stored[name] === values.get(name)),
    );
    return gone.length === 0
      ? file
      : { ...file, Text: onlyAssignments(file.Text, (name) => !gone.includes(name)) };
  });
  const texts = Files.flatMap(({ Kind, Text }) => (Kind === "compose" ? Text : []));
  const Shell = changedValues(inputs.Shell, { Set: {}, Unset: Object.keys(change.Set) });
  return {
    ...inputs,
    Stored,
    Changed,
    Files,
    Shell,
    PublicNames: publicNames(stack, texts, Stored),
  };
}

/** Pure: the plan, or why only a deploy can apply the change. Throws the errors that the new values cause in the files. */
export function planChange(
  from: InputsJson,
  to: InputsJson,
  services: readonly ServiceJson[],
  given: UpContext,
): ChangePlan | { readonly obstacle: string } {
  const { stack } = given;
  if (!from.Files.some(({ Kind }) => Kind === "compose"))
    return { obstacle: "the present release has not recorded its compose files" };
  if (from.Stored["COMPOSE_PROFILES"] !== to.Stored["COMPOSE_PROFILES"])
    return { obstacle: "COMPOSE_PROFILES chooses which services run" };
  const chosen = { ...given, profiles: from.Profiles };
  const inactive = [...(replay(from, chosen).model.up?.inactive.keys() ?? [])];
  const context = { ...chosen, named: inactive.filter((key) => presentSpec(given, key)) };
  const [before, after] = [replay(from, context), replay(to, context)];
  if (before.problems.errors.length > 0)
    return { obstacle: "the recorded compose files cannot be read by themselves" };
  if (
    after.problems.errors.some(({ kind }) => kind === "missing-file") ||
    !isDeepStrictEqual(before.missing, after.missing)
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
  const specs: ServiceSpecJson[] = [];
  for (const service of model.services) {
    const running = services.find(({ Spec }) => Spec.Name === scopedName(stack, service.name));
    const old = before.model.services.find(({ name }) => name === service.name);
    if (running === undefined || old === undefined) continue;
    const spec = patchSpec(
      running.Spec,
      serviceSpecOf(stack, old, before.model, noIds),
      serviceSpecOf(stack, service, model, noIds),
      to.Changed,
    );
    const getsFile = (["secrets", "configs"] as const).some((kind) =>
      service.fields[kind]?.some(({ source = "" }) =>
        files[kind].some(
          ({ Name }) => Name === objectName(stack, source, model[kind][source] ?? {}),
        ),
      ),
    );
    if (!getsFile && compareSpecs(running.Spec, spec, () => undefined).length === 0) continue;
    if (running.Stopped)
      return { obstacle: `service ${spec.Name} is stopped, and a release would start it` };
    specs.push(spec);
  }
  const isUsed = (name: string) =>
    after.asked.has(name) ||
    model.services.some(({ fields }) => fields.environment?.[name] === to.Stored[name]);
  return {
    model,
    specs,
    ...files,
    unused: to.Changed.filter((name) => Object.hasOwn(to.Stored, name) && !isUsed(name)),
  };
}

// The content of a secret's file is not recorded. It is the same in both readings, which is all that counts.
function replay({ Files, Folder: folder, Shell, Stored }: InputsJson, context: UpContext): Reading {
  const ofKind = (kind: string) =>
    Files.filter(({ Kind }) => Kind === kind).map(({ Path, Text }) => ({ file: Path, text: Text }));
  const shell = new Map(Object.entries({ ...Shell, COMPOSE_PROJECT_NAME: context.stack }));
  const source = {
    folder,
    sources: ofKind("compose"),
    envFiles: ofKind("dotenv").map(({ file, text }) => ({ file: resolve(folder, file), text })),
    shell: (name: string) => shell.get(name),
    readBytes: (path: string) => Buffer.from(path),
    readText: (path: string, isEnv: boolean) =>
      ofKind(isEnv ? "env" : "other").find(({ file }) => resolve(folder, file) === path)?.text,
  };
  return readInputs(source, Stored, context, true);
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
