import { isDeepStrictEqual } from "node:util";
import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type { InputFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { fewNames } from "../../../base/lists.ts";
import { scopedName } from "../../names.ts";
import { withOnlyServices } from "../../plan/choose-services.ts";
import { releasedText } from "../../plan/release-request.ts";
import { problemLine } from "../../problems.ts";
import type { StackModel } from "../../schema/stack-model.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { differingNames } from "../changed-inputs.ts";
import { dotenvsOf, envText, isDotenvFile } from "../env-texts.ts";
import type { LoadedProject } from "../read-inputs.ts";
import { overridesOf } from "../stored-files.ts";
import type { InputGroup } from "./input-groups.ts";
import { lostFiles } from "./lost-files.ts";
import type { ServicePart } from "./replay.ts";
import {
  buildPart,
  differingServices,
  hasComposeFiles,
  replay,
  replayContext,
  withProbeValues,
} from "./replay.ts";

/** The reason why a variable change cannot be applied from the recorded files, and needs a deploy from a checkout. */
export interface Blocker {
  readonly blocker: string;
}

/**
 * The recorded compose files, evaluated with the old and the new variables. The models have only one group's services.
 */
export interface EvaluatedChange {
  readonly before: StackModel;
  readonly after: StackModel;
  /**
   * Like `after`, but with dummy values for the variables that were set. The differences show which fields use them.
   */
  readonly probe: StackModel;
  /** The compose text of the whole project with the new values, for the release record. */
  readonly compose: string;
  /** The keys of the services that have a profile. */
  readonly withProfile: readonly string[];
  /** The variables that were set but are used neither by the compose files nor by any service. */
  readonly unused: readonly string[];
  /** The warnings that appear only with the new values. */
  readonly warnings: readonly string[];
}

/**
 * Evaluates a change from the group's inputs to `to`. A group is the services that were deployed from the same inputs
 * (files and variables). Throws if the new values make the compose files invalid.
 */
export function readChange(
  group: InputGroup,
  to: InputsJson,
  baseContext: UpContext,
  keepsImages = false,
): EvaluatedChange | Blocker {
  const { inputs: from, services } = group;
  const { stack } = baseContext;
  if (!hasComposeFiles(from)) return { blocker: "the release has not recorded its compose files" };
  if (differingNames(from, to).includes("COMPOSE_PROFILES"))
    return { blocker: "COMPOSE_PROFILES chooses which services run" };
  const context = replayContext(group, baseContext);
  const [before, changed] = [replay(from, context), replay(to, context)];
  const after = keepsImages ? withImagesOf(before.model, changed) : changed;
  if (before.problems.errors.length > 0)
    return { blocker: "the recorded compose files cannot be read by themselves" };
  const lost = lostFiles(from, to, after);
  if (lost.length > 0) return { blocker: `nothing else supplies the values of ${fewNames(lost)}` };
  if (
    after.problems.errors.some(({ kind }) => kind === "missing-file") ||
    [...after.missing].some((path) => !before.missing.has(path))
  )
    return { blocker: "the change names another file of the project" };
  const needed = neededFromCheckout({ inputs: to, services }, after, context);
  if (needed.length > 0)
    return { blocker: `the change needs ${fewNames(needed)} from a checkout's env file` };
  after.problems.check();
  const unrecordedPart = (other: StackModel) =>
    partNeedingCheckout(stack, services, [other, after.model]) ??
    redactedPart(to, groupModel(stack, services, other), groupModel(stack, services, after.model));
  const part = unrecordedPart(before.model);
  if (part !== undefined) return { blocker: `the change concerns ${part}` };
  const probe = probeOf(to, after, context);
  const isProbeUsable = probe !== undefined && !unrecordedPart(probe);
  const known = before.problems.warnings.map(problemLine);
  return {
    before: groupModel(stack, services, before.model),
    after: groupModel(stack, services, after.model),
    probe: groupModel(stack, services, isProbeUsable ? probe : after.model),
    compose: releasedText(after.model),
    withProfile: context.named,
    unused: unusedNames(stack, to, after),
    warnings: after.problems.warnings.map(problemLine).filter((text) => !known.includes(text)),
  };
}

/** Whether both models have the same mounts, and define their volumes alike. */
export function haveSameMounts(a: StackModel, b: StackModel): boolean {
  const mountsOf = ({ services, volumes, backup }: StackModel) => [
    new Map(services.map(({ name, fields }) => [name, fields.volumes])),
    volumes,
    backup,
  ];
  return isDeepStrictEqual(mountsOf(a), mountsOf(b));
}

function withImagesOf({ services: earlier }: StackModel, project: LoadedProject): LoadedProject {
  const services = project.model.services.map((service) => {
    const { build, fields } = earlier.find(({ name }) => name === service.name) ?? service;
    const image = fields.image === undefined ? {} : { image: fields.image };
    return { ...service, ...(build && { build }), fields: { ...service.fields, ...image } };
  });
  return { ...project, model: { ...project.model, services } };
}

// Restricts the model to the named services. Secrets and configs that the project does not use are kept, because
// outside services may use them.
function groupModel(stack: string, names: readonly string[], model: StackModel): StackModel {
  const group = withOnlyServices(
    model,
    model.services.filter(({ name }) => names.includes(scopedName(stack, name))),
  );
  const used = withOnlyServices(model, model.services);
  const filesOf = (kind: "secrets" | "configs") =>
    Object.fromEntries(
      Object.entries(model[kind]).filter(([key]) => group[kind][key] || !used[kind][key]),
    );
  return { ...group, secrets: filesOf("secrets"), configs: filesOf("configs") };
}

// The variables that the services now need, and whose values the deploy left in its checkout's env files. Such a value
// may be overridden, or appear only in a line that nothing uses, so dummy values reveal whether it has an effect.
function neededFromCheckout(
  { inputs, services }: InputGroup,
  after: LoadedProject,
  context: UpContext,
): string[] {
  const dotenvs = dotenvsOf(inputs.Files);
  const unknownIn = ({ OmittedNames = [] }: InputFileJson) =>
    OmittedNames.filter((name) => after.referenced.has(name));
  const names = [...new Set(dotenvs.flatMap(unknownIn))];
  if (names.length === 0) return [];
  const withDummies = dotenvs.map((file) => ({
    ...file,
    Text: envText(unknownIn(file).map((name) => [name, hiddenValue])) + file.Text,
  }));
  const otherFiles = inputs.Files.filter((file) => !isDotenvFile(file));
  const probe = replay({ ...inputs, Files: [...otherFiles, ...withDummies] }, context);
  const textsOf = ({ model }: LoadedProject) =>
    objectTexts(groupModel(context.stack, services, model));
  if (isDeepStrictEqual(textsOf(probe), textsOf(after))) return [];
  return names.filter((name) => probe.variables(name) !== after.variables(name));
}

function unusedNames(
  stack: string,
  to: InputsJson,
  { referenced, model }: LoadedProject,
): string[] {
  return Object.entries(overridesOf(to, stack)).flatMap(([name, value]) => {
    const isUsed =
      referenced.has(name) ||
      model.services.some(({ fields }) => fields.environment?.[name] === value);
    return to.Changed.includes(name) && !isUsed ? name : [];
  });
}

// A variable may be set to its current value after its field was changed manually. Old and new are then equal, so only
// a dummy value reveals the field.
function probeOf(
  to: InputsJson,
  { referenced, model }: LoadedProject,
  context: UpContext,
): StackModel | undefined {
  const names = to.Changed.filter((name) => Object.hasOwn(to.Stored, name) && referenced.has(name));
  if (names.length === 0) return undefined;
  const probe = replay(withProbeValues(to, names), context);
  return probe.problems.errors.length === 0 && haveSameMounts(probe.model, model)
    ? probe.model
    : undefined;
}

// Finds a changed object that contains a redacted shell variable. Rewriting it would deploy the placeholder.
function redactedPart(
  { Shell }: InputsJson,
  before: StackModel,
  after: StackModel,
): string | undefined {
  const names = Object.keys(Shell).filter((name) => isRedacted(Shell[name]));
  if (names.length === 0) return undefined;
  const old = objectTexts(before);
  const found = [...objectTexts(after)].find(
    ([title, text]) => text.includes(hiddenValue) && text !== old.get(title),
  );
  return found && `${found[0]}, which also needs ${names.join(" or ")} from the shell`;
}

function objectTexts(model: StackModel): Map<string, string> {
  const texts = new Map(
    model.services.map(({ name, fields }) => [
      `service ${name}`,
      JSON.stringify({ ...fields, build: null }),
    ]),
  );
  for (const noun of ["secret", "config"] as const)
    for (const [key, { data, ...fields }] of Object.entries(model[`${noun}s`]))
      texts.set(`the ${noun} ${key}`, `${JSON.stringify(fields)}${data}`);
  for (const noun of ["volume", "network"] as const)
    for (const [key, fields] of Object.entries(model[`${noun}s`]))
      texts.set(`the ${noun} ${key}`, JSON.stringify(fields));
  return texts;
}

// Describes a change that needs files which a release does not record: build contexts, mounted files and secret files.
function partNeedingCheckout(
  stack: string,
  services: readonly string[],
  models: readonly [StackModel, StackModel],
): string | undefined {
  const differs = (part: (model: StackModel) => unknown) =>
    !isDeepStrictEqual(part(models[0]), part(models[1]));
  const prefix = scopedName(stack, "");
  const firstServiceDifferingIn = (part: ServicePart) =>
    differingServices(stack, services, models, part)[0]?.slice(prefix.length);
  if (differs((model) => new Set(model.services.map(({ name }) => name))))
    return "which services run";
  const [built, mounting] = [
    firstServiceDifferingIn(buildPart),
    firstServiceDifferingIn(projectMounts),
  ];
  if (built) return `the build of service ${built}`;
  if (mounting) return `the project's files that service ${mounting} mounts`;
  const kind = (["secrets", "configs"] as const).find((section) =>
    differs((model) =>
      Object.entries(groupModel(stack, services, model)[section]).filter(([, { file }]) => file),
    ),
  );
  return kind && `the files of the stack's ${kind}`;
}

const projectMounts: ServicePart = (_stack, { paths }, { fields }) =>
  (fields.volumes ?? []).flatMap((mount) => {
    const { source = "" } = mount;
    const choice = paths?.choices.get(source);
    const isLocalPath = paths?.inProject.includes(source) || paths?.inHome.has(source) || choice;
    return isLocalPath ? { mount, choice } : [];
  });
