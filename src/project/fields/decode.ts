import { isRow, noteSuffix, type Row, type Table, treatmentOf } from "../../api/fields/field.ts";
import { formatDuration, readDurationNanos } from "../../base/duration.ts";
import { editDistance } from "../../base/edit-distance.ts";
import { type Entry, isNull, kindName, type ScalarTree, type Tree, textOf } from "../load/tree.ts";
import type { Problems } from "../problems.ts";
import { shellWords } from "../values/shell-words.ts";
import { readNanoCpus } from "../values/values.ts";
import type { Shape } from "./shape.ts";

/**
 * Decodes the value at `path` ("services.web.image"). For an invalid value it reports a problem and returns undefined.
 */
type Read<T> = (tree: Tree, path: string, problems: Problems) => T | undefined;

/** A decoding function, with a description (`shape`) of the values that it accepts. */
export type Decode<T> = Read<T> & { readonly shape: Shape };

/** The result type of a decoder. */
export type Decoded<D> = D extends Decode<infer T> ? T : never;

type Fields = Readonly<Record<string, Decode<unknown>>>;

/** Longer keys get no "did you mean" suggestion, which bounds the cost of computing edit distances. */
const typoKeyLengthMax = 50;

/** A decoded map, in which every field is optional. */
export type RecordOf<F extends Fields> = { -readonly [K in keyof F]?: Decoded<F[K]> };

/** Creates a decoder by attaching `shape` to `read`. This mutates `read`, so pass a fresh function. */
export function decoder<T>(shape: Shape, read: Read<T>): Decode<T> {
  return Object.assign(read, { shape });
}

/** Decodes a string. It refuses numbers and booleans, because YAML may have changed them (1.10 becomes 1.1). */
export const text = decoder("a string", (tree, path, problems) => {
  if (tree.kind === "scalar" && typeof tree.value === "string") return tree.value;
  const hint = tree.kind === "scalar" ? `; write "${tree.text}" in quotes` : "";
  return reportWrongType(tree, path, `a string${hint}`, problems);
});

/** Decodes a string that is not empty. */
export const nonEmptyText = decoder("a string", (tree, path, problems) => {
  const value = text(tree, path, problems);
  return value === "" ? reportWrongType(tree, path, "a string that is not empty", problems) : value;
});

/** Decodes a string, and skips an empty one. */
export const optionalText = decoder(
  text.shape,
  (tree, path, problems) => text(tree, path, problems) || undefined,
);

/** Decodes a string or number as a string. */
export const textOrNumber = scalarDecoder("a string or number", textOf);

/** Decodes the value of an environment variable, label or option, exactly as it is written. */
export const anyText = scalarDecoder("a string, number or boolean", (tree) => tree.text);

/** Decodes a boolean. It may be a string, because substituted variables are strings. */
export const flag = scalarDecoder("true or false", (tree) => {
  if (typeof tree.value === "boolean") return tree.value;
  if (/^(true|yes|on|1|y)$/i.test(tree.text)) return true;
  return /^(false|no|off|0|n)$/i.test(tree.text) ? false : undefined;
});

/** Accepts any value. A number is returned as its source text, so that 1.10 does not become 1.1. */
export const anything: Decode<unknown> = decoder("any value", (tree, path, problems) => {
  switch (tree.kind) {
    case "scalar":
      return typeof tree.value === "number" ? tree.text : tree.value;
    case "list":
      return tree.items.map((item) => anything(item, path, problems));
    case "map":
      return Object.fromEntries(
        [...tree.entries].map(([key, { value }]) => [key, anything(value, path, problems)]),
      );
  }
});

/** Decodes a whole number, which may be a string after substitution of variables. */
export function integer(min = 0, max = Number.MAX_SAFE_INTEGER): Decode<number> {
  const expected = `a whole number from ${min}${max === Number.MAX_SAFE_INTEGER ? "" : ` to ${max}`}`;
  return scalarDecoder(expected, (tree) => {
    const value = numberOf(tree);
    return Number.isSafeInteger(value) && value >= min && value <= max ? value : undefined;
  });
}

/** Decodes a number from 0 to 1. */
export const ratio = scalarDecoder("a number from 0 to 1", (tree) => {
  const value = numberOf(tree);
  return value >= 0 && value <= 1 ? value : undefined;
});

/** Decodes permission bits. A leading zero makes them octal, like in YAML 1.1. */
export const fileMode = scalarDecoder("permission bits such as 0440", (tree) => {
  const octal = /^0o?([0-7]+)$/.exec(tree.text)?.[1];
  const isInvalidOctal = octal === undefined && /^0\d/.test(tree.text);
  if (isInvalidOctal) return undefined;
  const value = octal === undefined ? numberOf(tree) : Number.parseInt(octal, 8);
  return Number.isInteger(value) && value >= 0 && value <= 0o7777 ? value : undefined;
});

/** Decodes a number of CPUs as a string. */
export const cpus = decoder("a number of CPUs such as 0.5", (tree, path, problems) => {
  if (isEmptyString(tree)) return undefined;
  if (tree.kind === "scalar" && readNanoCpus(tree.text) !== undefined) return tree.text;
  return reportWrongType(tree, path, `a number of CPUs such as "0.5"`, problems);
});

/** Decodes a size such as 512m as bytes. */
export const bytes = decoder("a size such as 512m", (tree, path, problems) => {
  const sizeText = tree.kind === "scalar" && typeof tree.value !== "boolean" ? tree.text : "";
  const match = /^(\d+(?:\.\d*)?|\.\d+)\s*([kmgtp]?)(?:i?b)?$/i.exec(sizeText);
  if (match === null) return reportWrongType(tree, path, "a size such as 512m or 1g", problems);
  const power = ["", "k", "m", "g", "t", "p"].indexOf((match[2] ?? "").toLowerCase());
  return Math.floor(Number(match[1]) * 1024 ** power);
});

/** Decodes a duration such as 1m30s, in Go's notation. */
export const duration = decoder("a duration such as 1m30s", (tree, path, problems) => {
  const nanos = readDurationNanos(textOf(tree) ?? "");
  if (nanos !== undefined) return formatDuration(nanos);
  return reportWrongType(tree, path, "a duration such as 10s or 1m30s", problems);
});

/** Decodes a command: a list of arguments, or a string that is split like in a shell. */
export const command = decoder("a string or a list of strings", (tree, path, problems) => {
  if (tree.kind === "list") return list(textOrNumber)(tree, path, problems);
  if (tree.kind !== "scalar" || typeof tree.value !== "string") {
    return reportWrongType(tree, path, "a string or a list of strings", problems);
  }
  const words = shellWords(tree.value);
  // The message omits the text, because the stray quote is often part of a password.
  if (words === undefined)
    problems.error(
      tree.location,
      `${path} must be a command without unclosed quotes, also in its variables`,
    );
  return words;
});

/** Decodes one of the given lower-case words, ignoring the case of the input. */
export function choice<const T extends string>(...words: readonly T[]): Decode<T> {
  const expected = `one of ${words.join(", ")}`;
  return decoder(expected, (tree, path, problems) => {
    if (isEmptyString(tree)) return undefined;
    const found = words.find((each) => tree.kind === "scalar" && each === tree.text.toLowerCase());
    return found ?? reportWrongType(tree, path, expected, problems);
  });
}

export function list<T>(item: Decode<T>): Decode<T[]> {
  return decoder({ kind: "list", item: item.shape }, (tree, path, problems) => {
    if (tree.kind !== "list") return reportWrongType(tree, path, "a list", problems);
    return tree.items.flatMap((each, index) => {
      const value = item(each, `${path}[${index}]`, problems);
      return value === undefined ? [] : [value];
    });
  });
}

/** Decodes a map with any keys. Keys without a value get `whenNull`. */
export function mapOf<T, N = never>(item: Decode<T>, whenNull?: N): Decode<Record<string, T | N>> {
  return decoder({ kind: "map", item: item.shape }, (tree, path, problems) => {
    if (tree.kind !== "map") return reportWrongType(tree, path, "a map", problems);
    // Users choose the keys, so "__proto__" must become an ordinary key too.
    const values: [string, T | N][] = [];
    for (const [key, entry] of tree.entries) {
      const value =
        isNull(entry.value) && whenNull !== undefined
          ? whenNull
          : item(entry.value, `${path}.${key}`, problems);
      if (value !== undefined) values.push([key, value]);
    }
    return Object.fromEntries(values);
  });
}

/**
 * Decodes a map with known keys, skipping `x-…` keys and keys without a value. `table` lists the keys that Skep ignores
 * with a warning or rejects. Omit it if all keys are supported.
 */
export function record<F extends Fields>(fields: F, table?: Table): Decode<RecordOf<F>> {
  const rows = table?.fields ?? {};
  const keys = Object.keys({ ...fields, ...rows });
  return decoder({ kind: "record", fields, table }, (tree, path, problems) => {
    if (tree.kind !== "map") return reportWrongType(tree, path, "a map", problems);
    const values: Record<string, unknown> = {};
    for (const [key, entry] of tree.entries) {
      const { keyLocation, value } = entry;
      if (!keys.includes(key)) {
        if (!key.startsWith("x-")) problems.error(keyLocation, unknownKeyMessage(key, path, keys));
        // No typo check at the top level, where arbitrary `x-` keys hold YAML templates.
        const suggestion = path === "" ? undefined : misspelledExtension(key, keys);
        if (suggestion !== undefined && !tree.entries.has(suggestion))
          problems.warn(keyLocation, `${path}.${key} is ignored; did you mean ${suggestion}?`);
        continue;
      }
      if (isNull(value)) continue;
      const childPath = path === "" ? key : `${path}.${key}`;
      // A row says how one key is treated. The table's other members are nested tables.
      const row = rows[key];
      if (row !== undefined && isRow(row)) reportUnsupportedKey(row, entry, childPath, problems);
      const decoded = fields[key]?.(value, childPath, problems);
      if (decoded !== undefined) values[key] = decoded;
    }
    return values as RecordOf<F>;
  });
}

/** `read` returns undefined for an invalid value. `expected` describes valid values in the error message. */
function scalarDecoder<T>(expected: string, read: (tree: ScalarTree) => T | undefined): Decode<T> {
  return decoder(expected, (tree, path, problems) => {
    const value = tree.kind === "scalar" ? read(tree) : undefined;
    return value ?? reportWrongType(tree, path, expected, problems);
  });
}

function reportUnsupportedKey(row: Row, entry: Entry, path: string, problems: Problems): void {
  const { keyLocation, value } = entry;
  const treatment = treatmentOf(row, value.kind === "scalar" ? value.value : value);
  if (treatment === "warned") problems.warn(keyLocation, `${path} is ignored${noteSuffix(row)}`);
  if (treatment === "refused") {
    problems.error(keyLocation, `${path} is not supported${noteSuffix(row)}`);
  }
}

// Users have extensions of their own, so only a difference of one letter counts as a typo.
function misspelledExtension(key: string, keys: readonly string[]): string | undefined {
  if (!key.startsWith("x-") || key.length > typoKeyLengthMax) return undefined;
  return keys.find(
    (known) => known.startsWith("x-") && editDistance(known, key.toLowerCase()) <= 1,
  );
}

function similarKey(key: string, keys: readonly string[]): string | undefined {
  if (key.length > typoKeyLengthMax) return undefined;
  const editsMax = key.length > 4 ? 2 : 1;
  return keys.find((known) => editDistance(known, key) <= editsMax);
}

function unknownKeyMessage(key: string, path: string, keys: readonly string[]): string {
  const near = similarKey(key, keys);
  const hint = near === undefined ? "" : `; did you mean ${near}?`;
  return `${path === "" ? "the file" : path} has no key ${key}${hint}`;
}

// An unset variable expands to an empty string, which Docker treats as "not set".
function isEmptyString(tree: Tree): boolean {
  return tree.kind === "scalar" && tree.value === "";
}

function numberOf(tree: ScalarTree): number {
  if (tree.text.trim() === "") return Number.NaN;
  return typeof tree.value === "boolean" ? Number.NaN : Number(tree.text);
}

function reportWrongType(
  tree: Tree,
  path: string,
  expected: string,
  problems: Problems,
): undefined {
  problems.error(tree.location, `${path} must be ${expected}, not ${describeValue(tree)}`);
  return undefined;
}

function describeValue(tree: Tree): string {
  if (tree.kind !== "scalar") return `a ${kindName(tree)}`;
  const { value, text: source }: ScalarTree = tree;
  if (value === null) return "empty";
  return typeof value === "string" ? JSON.stringify(source) : source;
}
