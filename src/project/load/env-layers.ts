import { type Assignment, type Dotenv, parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { ParserDifference, Problems } from "../problems.ts";
import { parseStackDotenv } from "./stack-dotenv.ts";

/** One of a list of env files. Later files override earlier ones. */
export interface EnvLayer {
  readonly file: string;
  readonly text: string;
  /** If true, the file only adds new variables and never overrides earlier files. */
  readonly isFallback?: boolean;
  /** Docker's format "raw": everything after the first "=" is the value. */
  readonly isRaw?: boolean;
}

/** What the env files of a service may refer to, besides the variables of the project. */
export interface ServiceScope {
  readonly name: string;
  /** The variables stored in the cluster for this service. */
  readonly stored: Variables;
  readonly environment: Variables;
}

type Values = Map<string, Assignment & { readonly file: string; readonly value: string }>;
type Parse = (layer: EnvLayer, earlier: Variables) => Dotenv;

/**
 * Returns a lookup in which the environment overrides the env files. A later file overrides earlier ones, and may refer
 * to their variables.
 */
export function envVariables(
  layers: readonly EnvLayer[],
  environment: Variables,
  problems: Problems,
): Variables {
  // For Compose, `TAG=2` in the environment also changes a line `IMAGE=web:$TAG` below `TAG=1`.
  const overrides = problems.isComposeMode ? environment : undefined;
  const parseWith =
    (parse: typeof parseDotenv): Parse =>
    ({ text, isFallback }, earlier) => {
      const known: Variables = (name) => environment(name) ?? earlier(name);
      return parse(text, known, isFallback ? known : overrides, { unsetIsEmpty: true });
    };
  const [values, stackValues] = parseBothWays(
    layers,
    parseWith(parseDotenv),
    parseWith(parseStackDotenv),
    problems,
  );
  return (name) => {
    const fromEnvironment = environment(name);
    if (fromEnvironment !== undefined) return fromEnvironment;
    // Recorded on lookup, so that only variables in use are reported.
    problems.parserDifferences.push(...parserDifferenceOf(name, values, stackValues));
    return values.get(name)?.value;
  };
}

/** The values of a service's `env_file` or `label_file`. A name without a value inherits the project's variable. */
export function layeredValues(
  layers: readonly EnvLayer[],
  project: Variables,
  problems: Problems,
  service?: ServiceScope,
): Record<string, string> {
  const overrides: Variables = (name) =>
    service && (service.stored(name) ?? project(name) ?? service.environment(name));
  const options = {
    unsetIsEmpty: true,
    warnsIfShadowed: (name: string) => service?.stored(name) === undefined,
  };
  const [values, stackValues] = parseBothWays(
    layers,
    ({ text }, earlier) => parseDotenv(text, service ? earlier : project, overrides, options),
    ({ text }) => parseStackDotenv(text, project, service?.stored),
    problems,
    // What a name without a value gets. `service` is undefined for a label file.
    service ? project : () => "",
  );
  for (const name of new Set([...values.keys(), ...stackValues.keys()]))
    for (const difference of parserDifferenceOf(name, values, stackValues)) {
      const isOverridden = (service?.stored(name) ?? service?.environment(name)) !== undefined;
      if (!isOverridden) problems.parserDifferences.push({ ...difference, service: service?.name });
    }
  return Object.fromEntries([...values].map(([name, { value }]) => [name, value]));
}

/**
 * Returns the effective values and, for comparison, those of the parser of `skep stack deploy`. `skep deploy` (Compose
 * mode) uses Compose's parser.
 */
function parseBothWays(
  layers: readonly EnvLayer[],
  asCompose: Parse,
  asStack: Parse,
  problems: Problems,
  inherited?: Variables,
): [Values, Values] {
  const parse: Parse = (layer, earlier) =>
    (problems.usesComposeParser(layer.file) ? asCompose : asStack)(layer, earlier);
  const values = mergeLayers(layers, parse, inherited, problems);
  return [values, problems.isComposeMode ? mergeLayers(layers, asStack, inherited) : values];
}

function mergeLayers(
  layers: readonly EnvLayer[],
  parse: Parse,
  inherited?: Variables,
  problems?: Problems,
): Values {
  const values: Values = new Map();
  for (const layer of layers) {
    const { file, text, isFallback, isRaw } = layer;
    const protectedNames = new Set(isFallback ? values.keys() : []);
    const parsed = isRaw ? undefined : parse(layer, (name) => values.get(name)?.value);
    for (const { line, message } of parsed?.problems ?? [])
      problems?.error({ file, line, column: 1 }, message);
    for (const { line, message } of parsed?.warnings ?? [])
      problems?.warn({ file, line, column: 1 }, message);
    for (const assignment of parsed?.assignments ?? rawLines(text)) {
      const { name, value = inherited?.(name) } = assignment;
      if (value !== undefined && !protectedNames.has(name))
        values.set(name, { ...assignment, value, file });
    }
  }
  return values;
}

function parserDifferenceOf(name: string, values: Values, stackValues: Values): ParserDifference[] {
  const [now, before] = [values.get(name), stackValues.get(name)];
  const assignment = now ?? before;
  if (assignment === undefined || now?.value === before?.value) return [];
  const location = { file: assignment.file, line: assignment.line, column: 1 };
  // For the line `A:B=1`, `skep stack deploy` sets `A:B` while Compose sets `A`.
  const caveat = (now ?? values.get(name.replace(/:.*/, "")))?.caveat;
  return [{ location, name, value: now?.value, stackValue: before?.value, caveat }];
}

function rawLines(text: string): Assignment[] {
  return text.split("\n").flatMap((whole, index) => {
    const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(whole.trimStart()) ?? [];
    if (whole.trim() === "" || name.startsWith("#")) return [];
    return { name: value === undefined ? name.trim() : name, value, line: index + 1 };
  });
}
