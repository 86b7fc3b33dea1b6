import { relative } from "node:path";
import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { temporaryRunIn } from "../../../api/syntax/temporary-label.ts";
import type { ServiceSpecJson } from "../../../api/wire/service.ts";
import { scopedName } from "../../names.ts";
import { unescapeBraces } from "../../semantics/container.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { envFilePathsOf, type LoadedProject } from "../read-inputs.ts";
import {
  type Definitions,
  fileDefinitions,
  fileFinder,
  isProjectVariable,
  referenceDefinitions,
  sourceTitle,
} from "../sources.ts";
import type { InputGroup } from "./input-groups.ts";
import { hasComposeFiles, replay, replayContext } from "./replay.ts";

/** One use of a variable by a running stack. */
export interface RunningVariable {
  readonly name: string;
  /** The service that has it in its environment. Undefined for a reference such as `${NAME}`. */
  readonly service: string | undefined;
  /** The titles of the sources that define it, in order of precedence. The first one is in effect. */
  readonly sources: readonly string[];
}

const composeSource = "the compose file";
const manualSource = "a manual change";
const unknownSource = "not recorded";

/** Lists the variables that the services of `specs` run with, and their sources according to the release's inputs. */
export function runningVariables(
  groups: readonly InputGroup[],
  specs: readonly ServiceSpecJson[],
  context: UpContext,
): RunningVariable[] {
  const released = groups.flatMap(({ services }) => services);
  return [
    ...groups.flatMap((group) =>
      variablesOfGroup(
        group,
        specs.filter(({ Name }) => group.services.includes(Name)),
        context,
      ),
    ),
    ...specs
      .filter(({ Name, Labels }) => !released.includes(Name) && !temporaryRunIn(Labels))
      .flatMap((spec) => environmentOf(spec, () => [manualSource])),
  ];
}

function variablesOfGroup(
  group: InputGroup,
  specs: readonly ServiceSpecJson[],
  context: UpContext,
): RunningVariable[] {
  const { inputs } = group;
  if (specs.length === 0) return [];
  if (!hasComposeFiles(inputs))
    return specs.flatMap((spec) => environmentOf(spec, () => [unknownSource]));
  const project = replay(inputs, replayContext(group, context));
  const references = referenceDefinitions(inputs);
  const findFile = fileFinder(inputs, inputs.FolderInRepository);
  const definitionsIn = (paths: readonly string[]) =>
    fileDefinitions(
      inputs,
      paths.map((path) => ({ path, copy: findFile("env", path) })),
    );
  const listed = project.envFileUsers
    .flatMap(envFilePathsOf)
    .map((path) => relative(inputs.Folder, path));
  // The env files of an `include` define references only.
  const included = definitionsIn(
    project.files.flatMap(({ Kind, Path }) =>
      Kind === "env" && !listed.includes(Path) ? Path : [],
    ),
  );
  const referenced = [...project.referenced].flatMap((name) => {
    const sources = titlesOf(references(name).length > 0 ? references : included, name);
    return sources.length > 0 && isProjectVariable(name)
      ? { name, service: undefined, sources }
      : [];
  });
  const inEnvironments = specs.flatMap((spec) => {
    const { paths, inline, expected } = serviceOf(project, context.stack, spec.Name);
    const inFiles = definitionsIn([
      // The imported `.env` stands in for a missing file.
      ...(paths.some((path) => project.missing.has(path)) ? [".env"] : []),
      ...paths.map((path) => relative(inputs.Folder, path)),
    ]);
    return environmentOf(spec, (name, value) => {
      const isInline = Object.hasOwn(inline, name);
      const fromFiles = paths.length > 0 ? titlesOf(inFiles, name) : [];
      // A line without a value, or one such as `NAME: ${NAME}`, passes on the project's variable.
      const passedOn = referenced.find((reference) => reference.name === name)?.sources;
      const [wanted, ofProject] = [expected[name], project.variables(name)];
      const isPassedOn = isInline
        ? wanted === ofProject || (wanted && unescapeBraces(wanted)) === ofProject
        : fromFiles.length === 0;
      const fromProject =
        (isPassedOn && passedOn) || (isInline ? [composeSource, ...fromFiles] : fromFiles);
      const isManual = wanted !== value && !wanted?.includes(hiddenValue);
      if (isManual) return [manualSource, ...(wanted === undefined ? [] : fromProject)];
      return fromProject.length > 0 ? fromProject : [composeSource];
    });
  });
  return [...inEnvironments, ...referenced];
}

function serviceOf({ model, envFileUsers }: LoadedProject, stack: string, fullName: string) {
  const isService = ({ name }: { name: string }) => scopedName(stack, name) === fullName;
  const expected = model.services.find(isService)?.fields.environment ?? {};
  const user = envFileUsers.find(isService);
  return {
    paths: user ? envFilePathsOf(user) : [],
    inline: user ? (user.fields.environment ?? {}) : expected,
    expected,
  };
}

function environmentOf(
  { Name: service, TaskTemplate }: ServiceSpecJson,
  sourcesOf: (name: string, value: string) => readonly string[],
): RunningVariable[] {
  return (TaskTemplate.ContainerSpec?.Env ?? []).flatMap((text) => {
    const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
    if (name === undefined || value === undefined) return [];
    return { name, service, sources: sourcesOf(name, value) };
  });
}

function titlesOf(definitions: Definitions, name: string): string[] {
  return definitions(name).map(sourceTitle);
}
