import { join, relative } from "node:path";
import { parseDocument } from "yaml";
import type { InputFileJson, StackValuesJson } from "../../../api/wire/variables.ts";
import { field } from "../../../base/json-field.ts";
import { configOf } from "../../export/print-config.ts";
import type { UpContext } from "../../semantics/draft.ts";
import { noInputs } from "../changed-inputs.ts";
import { envText, isDotenvFile, isEnvFile, onlyAssignments, valuesIn } from "../env-texts.ts";
import { layeredText } from "../layered-text.ts";
import type { Checkout } from "../read-inputs.ts";
import {
  envFilePathsOf,
  type LoadedProject,
  type ProjectSource,
  readInputs,
} from "../read-inputs.ts";

/** Markers count up from here. They are valid port numbers, so most fields accept them. */
const firstMarker = 61_234;
const markersMax = 4_000;

/**
 * Gives a release from before 0.5.0, which recorded only its interpolated compose file, the env files that it must have
 * had. `unknown` are the variables whose values it does not show.
 */
export function withInferredInputs(
  checkout: Checkout,
  values: StackValuesJson,
  context: UpContext,
): { readonly inferred: StackValuesJson; readonly unknown: string[] } {
  const { files, unknown } = inferFiles(checkout, checkout.lacksDotenv, values, context);
  const reading = readInputs(checkout, { Stored: {} }, context, true);
  const dotenvs = checkout.envFiles.map(({ file, text }) => ({
    Kind: "dotenv",
    Path: relative(checkout.folder, file),
    Text: onlyAssignments(text, (name) => reading.referenced.has(name)),
    Owner: "",
  }));
  const local = [...dotenvs, ...reading.files.filter(isEnvFile)].filter(({ Text }) => Text !== "");
  const Files = [...files, ...withInferredValues(checkout, local, values, context)];
  return { inferred: { ...values, Inputs: { ...noInputs, Files } }, unknown };
}

/**
 * Reconstructs the missing env files. Each unset variable is given a unique marker value. Whatever the release has at the
 * marker's position was the variable's value.
 */
export function inferFiles(
  source: ProjectSource,
  lacksDotenv: boolean,
  { Compose = "", Stored }: StackValuesJson,
  context: UpContext,
): { readonly files: InputFileJson[]; readonly unknown: string[] } {
  const document = parseDocument(Compose, { version: "1.1" });
  if (document.errors.length > 0) return { files: [], unknown: [] };
  const released: unknown = document.toJS({ maxAliasCount: 10_000 });
  const allowMissingEnvFiles = true;
  const plain = readInputs(source, { Stored }, context, allowMissingEnvFiles);
  const files = [...plain.missing].flatMap((path) =>
    envFileOf(path, plain, released, source.folder),
  );
  const unset = [...plain.referenced].filter(
    (name) => name !== "PWD" && plain.variables(name) === undefined,
  );
  if (!lacksDotenv || unset.length === 0) return { files, unknown: [] };
  const markers = new Map(
    unset.slice(0, markersMax).map((name, index) => [String(firstMarker + index), name]),
  );
  const text = envText([...markers].map(([marker, name]) => [name, marker]));
  const marked = readInputs(
    { ...source, envFiles: [{ file: join(source.folder, ".env"), text }] },
    { Stored },
    context,
    allowMissingEnvFiles,
  );
  const [values, seen] = [new Map<string, string>(), new Set<string>()];
  const markedFields = markedFieldsOf(configOf(marked.model), configOf(plain.model), released)
    .map((markedField) => ({
      ...markedField,
      parts: markedField.marked.split(new RegExp(`(${[...markers.keys()].join("|")})`)),
    }))
    // Fields with fewer variables are less ambiguous, so they come last and overwrite earlier guesses.
    .sort((a, b) => b.parts.length - a.parts.length);
  for (const { parts, plain: currentValue, released: releasedValue } of markedFields) {
    for (const [marker, value] of extractMarkerValues(parts, releasedValue)) {
      const name = markers.get(marker) ?? "";
      seen.add(name);
      // If the field is already right without the variable, as with a default, the variable stays unset.
      if (currentValue !== releasedValue) values.set(name, value);
    }
  }
  if (values.size === 0) return { files, unknown: [] };
  return {
    files: [{ Kind: "dotenv", Path: ".env", Text: envText(values), Owner: "" }, ...files],
    unknown: unset.filter((name) => !seen.has(name)),
  };
}

/** The checkout's `files`, with the values that the release had. Values that cannot be inferred count as unchanged. */
export function withInferredValues(
  source: ProjectSource,
  files: readonly InputFileJson[],
  cluster: StackValuesJson,
  context: UpContext,
): InputFileJson[] {
  if (files.length === 0) return [];
  // Hide the local env files, so that all their values are inferred from the release.
  const readText = (path: string, isEnv: boolean) =>
    isEnv ? undefined : source.readText(path, isEnv);
  const inferred = inferFiles({ ...source, envFiles: [], readText }, true, cluster, context).files;
  return files.map(({ Kind, Path, Text }) => {
    const counterpart = inferred.find((file) =>
      isDotenvFile({ Kind }) ? isDotenvFile(file) : file.Kind === Kind && file.Path === Path,
    );
    const values = valuesIn(Text);
    const differing = [...valuesIn(counterpart?.Text ?? "")].filter(
      ([name, value]) => values.has(name) && values.get(name) !== value,
    );
    return { Kind, Path, Text: layeredText(Text, envText(differing)), Owner: "" };
  });
}

/** One field's value in the project read with markers, in the project read without them, and in the release. */
interface MarkedField {
  readonly marked: string;
  readonly plain: string;
  readonly released: string;
}

// Walks the three configs in parallel, and collects the fields whose values the markers changed.
function markedFieldsOf(marked: unknown, plain: unknown, released: unknown): MarkedField[] {
  if (released === undefined || released === null) return [];
  if (typeof marked !== "object" || marked === null) {
    if (marked === plain || typeof released === "object") return [];
    return [{ marked: String(marked), plain: String(plain), released: String(released) }];
  }
  if (Array.isArray(marked) && (!Array.isArray(released) || marked.length !== released.length))
    return [];
  // Skip project folders that became volumes: the volume's name is not the variable's value.
  if (field(released, "type") === "volume") return [];
  const childOf = (tree: unknown, key: string): unknown =>
    Array.isArray(tree) ? tree[Number(key)] : field(tree, key);
  return Object.entries(marked).flatMap(([key, value]) =>
    key === "build" ? [] : markedFieldsOf(value, childOf(plain, key), childOf(released, key)),
  );
}

// Extracts each marker's value from `text`. `parts` alternates between literal text and markers.
function extractMarkerValues(parts: readonly string[], text: string): [string, string][] {
  const [first = "", last = ""] = [parts[0], parts.at(-1)];
  if (!text.startsWith(first) || !text.endsWith(last)) return [];
  const found: [string, string][] = [];
  for (let index = 1, start = first.length; index < parts.length; index += 2) {
    const [marker = "", next = ""] = parts.slice(index);
    const isLastMarker = index + 2 === parts.length;
    const end = isLastMarker ? text.length - last.length : text.indexOf(next, start);
    if (end < start) return [];
    found.push([marker, text.slice(start, end)]);
    start = end + next.length;
  }
  return found;
}

// Infers an `env_file` from the variables that had the same value in all services that use it, and have no other
// source.
function envFileOf(
  path: string,
  { envFileUsers, model }: LoadedProject,
  released: unknown,
  folder: string,
): InputFileJson[] {
  const consumers = envFileUsers.flatMap((user) => {
    const releasedEnv = field(field(field(released, "services"), user.name), "environment");
    const currentEnv = model.services.find(({ name }) => name === user.name)?.fields.environment;
    return releasedEnv && envFilePathsOf(user).includes(path)
      ? { releasedEnv, currentEnv, fields: user.fields }
      : [];
  });
  const names = new Set(consumers.flatMap(({ releasedEnv }) => Object.keys(releasedEnv)));
  const values = [...names].flatMap((name): [string, string][] => {
    const withoutInline = consumers.filter(
      ({ fields }) => !Object.hasOwn(fields.environment ?? {}, name),
    );
    const value = field(withoutInline[0]?.releasedEnv, name);
    if (typeof value !== "string") return [];
    const isSameInAll = withoutInline.every(
      ({ releasedEnv }) => field(releasedEnv, name) === value,
    );
    const hasOtherSource = withoutInline.every(({ currentEnv }) => currentEnv?.[name] === value);
    return isSameInAll && !hasOtherSource ? [[name, value]] : [];
  });
  if (values.length === 0) return [];
  const isRaw = consumers.some(({ fields }) =>
    fields.env_file?.some((envFile) => envFile.path === path && envFile.format === "raw"),
  );
  return [{ Kind: "env", Path: relative(folder, path), Text: envText(values, isRaw), Owner: "" }];
}
