import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import type { Redacted } from "../../../api/syntax/variables/redacted.ts";
import { isRedacted } from "../../../api/syntax/variables/redacted.ts";
import type { InputFileJson, InputsJson } from "../../../api/wire/variables.ts";
import { memoize } from "../../../base/memoize.ts";
import { scopedName, serviceNameOf } from "../../names.ts";
import { withOnlyServices } from "../../plan/choose-services.ts";
import { withBuilders } from "../../plan/plan-builds.ts";
import type { StackModel, StackService } from "../../schema/stack-model.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { dotenvsOf } from "../env-texts.ts";
import { type LoadedProject, readInputs } from "../read-inputs.ts";
import type { InputGroup } from "./input-groups.ts";

export function hasComposeFiles({ Files }: InputsJson): boolean {
  return Files.some(({ Kind }) => Kind === "compose");
}

/** The same object each time, so that several replays parse a file only once. */
const sourceOf = memoize(({ Path, Text }: InputFileJson) => ({ file: Path, text: Text }));

/** A context that activates all of the group's services. Its `named` lists those that have a profile. */
export function replayContext({ inputs, services }: InputGroup, baseContext: UpContext): UpContext {
  // With no profile selected, the inactive services are those that have a profile.
  const { up } = replay(inputs, { ...baseContext, profiles: [], named: [] }).model;
  const named = [...(up?.inactive.keys() ?? [])].filter((key) =>
    services.includes(serviceNameOf(baseContext.stack, key)),
  );
  return { ...baseContext, profiles: inputs.Profiles, named };
}

/**
 * Re-reads a project from the inputs that a deploy recorded. Redacted variables and secret files get placeholders, so
 * the result is only suitable for comparisons. `readChange` ensures that no difference contains a placeholder.
 */
export function replay(inputs: InputsJson, context: UpContext): LoadedProject {
  const { Files, Folder: folder, Shell } = inputs;
  const ofKind = (kind: string) => Files.filter(({ Kind }) => Kind === kind).map(sourceOf);
  const shell = new Map<string, string | Redacted>(
    Object.entries({ ...Shell, COMPOSE_PROJECT_NAME: context.stack }),
  );
  const dotenvs = dotenvsOf(Files);
  const source = {
    folder,
    sources: ofKind("compose"),
    envFiles: (dotenvs.length > 0 ? dotenvs : [{ Path: ".env", Text: "" }]).map(
      ({ Path, Text }) => ({ file: resolve(folder, Path), text: Text }),
    ),
    otherFiles: Files,
    shell(name: string) {
      const value = shell.get(name);
      return isRedacted(value) ? hiddenValue : value;
    },
    // A file's path stands in for its content, which is not recorded.
    readBytes: (path: string) => Buffer.from(path),
    readText: (path: string, isEnv: boolean) =>
      ofKind(isEnv ? "env" : "other").find(({ file }) => resolve(folder, file) === path)?.text,
  };
  const allowMissingEnvFiles = true;
  return readInputs(source, inputs, context, allowMissingEnvFiles);
}

/** Selects the aspects of a service to compare between two models. */
export type ServicePart = (stack: string, model: StackModel, service: StackService) => unknown;

/** Everything in the compose files that determines the service's image, if the project builds it. */
export const buildPart: ServicePart = (stack, model, service) =>
  withBuilders(stack, [service], model).flatMap(({ build, fields }) =>
    build
      ? [
          build,
          fields.image,
          service.fields.image,
          build.secrets?.map(({ source = "" }) => model.secrets[source]),
        ]
      : [],
  );

/** The variables that the service's build gets as secrets. */
export function secretVariables({ secrets }: StackModel, { build }: StackService): string[] {
  return (build?.secrets ?? []).flatMap(({ source = "" }) => secrets[source]?.environment ?? []);
}

/** The service's fields, with the definitions of its secrets, configs, volumes and networks. */
export const runtimePart: ServicePart = (_stack, model, { build: _, ...service }) => {
  const { secrets, configs } = withOnlyServices(model, [service]);
  const { volumes = [], networks = {} } = service.fields;
  return [
    { ...service.fields, build: null },
    secrets,
    configs,
    volumes.map(({ source = "" }) => model.volumes[source]),
    [...Object.keys(networks), "default"].map((key) => model.networks[key]),
  ];
};

export const wholeService: ServicePart = (...args) => [buildPart(...args), runtimePart(...args)];

/** Filters `names` (full service names) to the services whose `part` differs between the two models. */
export function differingServices(
  stack: string,
  names: readonly string[],
  models: readonly [StackModel, StackModel],
  part: ServicePart,
): string[] {
  return names.filter((fullName) => {
    const [before, after] = models.map((model) => {
      const service = model.services.find(({ name }) => scopedName(stack, name) === fullName);
      return service && part(stack, model, service);
    });
    return !isDeepStrictEqual(before, after);
  });
}

/** Gives these variables dummy values, to reveal which fields use them. A small number is valid in most fields. */
export function withProbeValues(inputs: InputsJson, names: readonly string[]): InputsJson {
  const probes = names.map((name) => [name, inputs.Stored[name] === "7" ? "8" : "7"]);
  return { ...inputs, Stored: { ...inputs.Stored, ...Object.fromEntries(probes) } };
}
