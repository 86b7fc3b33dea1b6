import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { InputsJson } from "../../api/wire/variables.ts";
import { presentSpec, type UpContext } from "../meaning/draft.ts";
import { problemLine } from "../problems.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { differingNames } from "./changed-inputs.ts";
import { dotenvsOf } from "./env-texts.ts";
import { type Reading, readInputs } from "./read-inputs.ts";
import { overridesOf } from "./stored-files.ts";

/** Why only a deploy from a checkout can apply a change. */
export interface Obstacle {
  readonly obstacle: string;
}

/** The recorded files of a release, read with different variables. */
export interface ChangeReading {
  readonly before: StackModel;
  readonly after: StackModel;
  /** It differs from `after` wherever the files use a variable that was set. */
  readonly probe: StackModel;
  /** The keys of the services that have a profile. */
  readonly withProfile: readonly string[];
  /** The variables that were set, and that neither the files nor a service take. */
  readonly unused: readonly string[];
  /** Those that the files cause only with the new values. */
  readonly warnings: readonly string[];
}

/** Pure: throws the errors that the new values cause in the files. */
export function readChange(
  from: InputsJson,
  to: InputsJson,
  given: UpContext,
): ChangeReading | Obstacle {
  if (!from.Files.some(({ Kind }) => Kind === "compose"))
    return { obstacle: "the release has not recorded its compose files" };
  if (differingNames(from, to).includes("COMPOSE_PROFILES"))
    return { obstacle: "COMPOSE_PROFILES chooses which services run" };
  const withProfile = [
    ...(replay(from, { ...given, profiles: [] }).model.up?.inactive.keys() ?? []),
  ];
  const named = withProfile.filter((key) => presentSpec(given, key));
  const context = { ...given, profiles: from.Profiles, named };
  const [before, after] = [replay(from, context), replay(to, context)];
  if (before.problems.errors.length > 0)
    return { obstacle: "the recorded compose files cannot be read by themselves" };
  if (
    after.problems.errors.some(({ kind }) => kind === "missing-file") ||
    [...after.missing].some((path) => !before.missing.has(path))
  )
    return { obstacle: "the change names another file of the project" };
  after.problems.check();
  const part = partOfCheckout(before.model, after.model);
  if (part !== undefined) return { obstacle: `the change concerns ${part}` };
  const isUsed = ([name, value]: readonly [string, string]) =>
    after.asked.has(name) ||
    after.model.services.some(({ fields }) => fields.environment?.[name] === value);
  const unused = Object.entries(overridesOf(to, given.stack)).flatMap((one) =>
    to.Changed.includes(one[0]) && !isUsed(one) ? one[0] : [],
  );
  const probe = probeOf(to, after, context);
  const known = before.problems.warnings.map(problemLine);
  const warnings = after.problems.warnings.map(problemLine).filter((text) => !known.includes(text));
  return { before: before.model, after: after.model, probe, withProfile, unused, warnings };
}

/** Pure: whether both models have the same mounts, and define their volumes alike. */
export function haveSameMounts(a: StackModel, b: StackModel): boolean {
  const mountsOf = ({ services, volumes, backup }: StackModel) => [
    new Map(services.map(({ name, fields }) => [name, fields.volumes])),
    volumes,
    backup,
  ];
  return isDeepStrictEqual(mountsOf(a), mountsOf(b));
}

// A variable may be set to the value that it has, while its field was changed by hand. Another value shows which fields
// use it. A number is valid in most of them.
function probeOf(to: InputsJson, { asked, model }: Reading, context: UpContext): StackModel {
  const names = to.Changed.filter((name) => Object.hasOwn(to.Stored, name) && asked.has(name));
  if (names.length === 0) return model;
  const others = names.map((name) => [name, to.Stored[name] === "7" ? "8" : "7"]);
  const probe = replay({ ...to, Stored: { ...to.Stored, ...Object.fromEntries(others) } }, context);
  const isComparable =
    probe.problems.errors.length === 0 &&
    partOfCheckout(probe.model, model) === undefined &&
    haveSameMounts(probe.model, model);
  return isComparable ? probe.model : model;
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

// A release does not record the project's sources, mounted files and files of secrets.
function partOfCheckout(before: StackModel, after: StackModel): string | undefined {
  const differs = (part: (model: StackModel) => unknown) =>
    !isDeepStrictEqual(part(before), part(after));
  if (differs(({ services }) => new Set(services.map(({ name }) => name))))
    return "which services run";
  for (const { name } of after.services) {
    if (differs((model) => buildOf(model, name))) return `the build of service ${name}`;
    if (differs((model) => projectMountsOf(model, name)))
      return `the project's files that service ${name} mounts`;
  }
  const kind = (["secrets", "configs"] as const).find((one) =>
    differs((model) => Object.entries(model[one]).filter(([, { file }]) => file !== undefined)),
  );
  return kind && `the files of the stack's ${kind}`;
}

function buildOf({ services, secrets }: StackModel, name: string): unknown {
  const { build, fields } = services.find((one) => one.name === name) ?? {};
  return build && [build, fields?.image, build.secrets?.map(({ source = "" }) => secrets[source])];
}

function projectMountsOf({ services, paths }: StackModel, name: string): unknown {
  const mounts = services.find((one) => one.name === name)?.fields.volumes ?? [];
  return mounts.flatMap((mount) => {
    const { source = "" } = mount;
    const choice = paths?.choices.get(source);
    const isOfClient = paths?.own.includes(source) || paths?.inHome.has(source) || choice;
    return isOfClient ? { mount, choice } : [];
  });
}
