import type { Correction, Problems } from "../problems.ts";
import { type Assignment, type Dotenv, parseDotenv } from "./dotenv.ts";
import { parseOlderDotenv } from "./older-versions/dotenv.ts";
import type { Variables } from "./substitute.ts";

/** An env file in a list, of which a later one takes precedence. */
export interface EnvLayer {
  readonly file: string;
  readonly text: string;
  /** It only adds variables to those of the files before it. */
  readonly isFallback?: boolean;
  /** Docker's format "raw": everything after the first "=" is the value. */
  readonly isRaw?: boolean;
}

/** What the env files of a service may refer to, besides the variables of the project. */
export interface ServiceScope {
  readonly name: string;
  readonly stored: Variables;
  readonly environment: Variables;
}

type Values = Map<string, Assignment & { readonly file: string; readonly value: string }>;
type Parse = (layer: EnvLayer, earlier: Variables) => Dotenv;

/** The environment takes precedence over env files, and a later file over an earlier one, whose variables it may use. */
export function envVariables(
  layers: readonly EnvLayer[],
  environment: Variables,
  problems: Problems,
): Variables {
  // For Compose, `TAG=2` in the environment also changes a line `IMAGE=web:$TAG` below `TAG=1`.
  const overrides = problems.isUp ? environment : undefined;
  const by =
    (parse: typeof parseDotenv): Parse =>
    ({ text, isFallback }, earlier) => {
      const known: Variables = (name) => environment(name) ?? earlier(name);
      return parse(text, known, isFallback ? known : overrides, { knowsAll: true });
    };
  const [values, former] = readings(layers, by(parseDotenv), by(parseOlderDotenv), problems);
  return (name) => {
    const given = environment(name);
    if (given !== undefined) return given;
    problems.corrections.push(...correctionOf(name, values, former));
    return values.get(name)?.value;
  };
}

/** The values of a service's `env_file` or `label_file`. A name without a value gets that of `project`. */
export function layeredValues(
  layers: readonly EnvLayer[],
  project: Variables,
  problems: Problems,
  service?: ServiceScope,
): Record<string, string> {
  const first: Variables = (name) =>
    service && (service.stored(name) ?? project(name) ?? service.environment(name));
  const options = { knowsAll: true, isOwn: (name: string) => service?.stored(name) === undefined };
  const [values, former] = readings(
    layers,
    ({ text }, earlier) => parseDotenv(text, service ? earlier : project, first, options),
    ({ text }) => parseOlderDotenv(text, project, service?.stored),
    problems,
    service ? project : () => "",
  );
  for (const name of new Set([...values.keys(), ...former.keys()]))
    for (const correction of correctionOf(name, values, former))
      if ((service?.stored(name) ?? service?.environment(name)) === undefined)
        problems.corrections.push({ ...correction, service: service?.name });
  return Object.fromEntries([...values].map(([name, { value }]) => [name, value]));
}

/** The values that count, and those that `older-versions/dotenv.ts` reads. */
function readings(
  layers: readonly EnvLayer[],
  asCompose: Parse,
  asBefore: Parse,
  problems: Problems,
  inherited?: Variables,
): [Values, Values] {
  const parse: Parse = (layer, earlier) =>
    (problems.readsAsCompose(layer.file) ? asCompose : asBefore)(layer, earlier);
  const values = merged(layers, parse, inherited, problems);
  return [values, problems.isUp ? merged(layers, asBefore, inherited) : values];
}

function merged(
  layers: readonly EnvLayer[],
  parse: Parse,
  inherited?: Variables,
  problems?: Problems,
): Values {
  const values: Values = new Map();
  for (const layer of layers) {
    const { file, text, isFallback, isRaw } = layer;
    const fixed = new Set(isFallback ? values.keys() : []);
    const parsed = isRaw ? undefined : parse(layer, (name) => values.get(name)?.value);
    for (const { line, message } of parsed?.problems ?? [])
      problems?.error({ file, line, column: 1 }, message);
    for (const { line, message } of parsed?.warnings ?? [])
      problems?.warn({ file, line, column: 1 }, message);
    for (const assignment of parsed?.assignments ?? rawLines(text)) {
      const { name, value = inherited?.(name) } = assignment;
      if (value !== undefined && !fixed.has(name)) values.set(name, { ...assignment, value, file });
    }
  }
  return values;
}

function correctionOf(name: string, values: Values, former: Values): Correction[] {
  const [now, before] = [values.get(name), former.get(name)];
  const place = now ?? before;
  if (place === undefined || now?.value === before?.value) return [];
  const location = { file: place.file, line: place.line, column: 1 };
  // `A:B=1` has set `A:B`, and now sets `A`.
  const doubt = (now ?? values.get(name.replace(/:.*/, "")))?.doubt;
  return [{ location, name, value: now?.value, former: before?.value, doubt }];
}

function rawLines(text: string): Assignment[] {
  return text.split("\n").flatMap((whole, index) => {
    const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(whole.trimStart()) ?? [];
    if (whole.trim() === "" || name.startsWith("#")) return [];
    return { name: value === undefined ? name.trim() : name, value, line: index + 1 };
  });
}
