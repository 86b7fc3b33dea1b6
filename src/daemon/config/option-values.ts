import { readFileSync } from "node:fs";
import { Option } from "commander";
import { type DaemonOption, daemonOptions, keysOf } from "../../api/fields/daemon-options.ts";
import { decodeText } from "../../base/decode-text.ts";
import { errnoCode, errorMessage, invalidArgument } from "../../base/errors.ts";
import { withoutCredentials } from "../../base/http/choose-proxy.ts";
import { isObject } from "../../base/json-field.ts";
import { RedactingCommand } from "../../base/redacting-command.ts";
import { skepVersion } from "../../base/version.ts";
import { badOption, duplicateOptionsError } from "./option-checks.ts";
import { spreadProxies } from "./registry-options.ts";
import { repeatedKeys } from "./repeated-keys.ts";

/** An option as the user wrote it, before it is checked. */
export type RawValue = string | boolean | readonly string[];

export const defaultConfigFile = "/etc/skep/daemon.json";

/** The options of the command line and of the configuration file, by the names of their flags. */
export function readOptionValues(argv: readonly string[]): {
  values: Map<string, RawValue>;
  /** The flags and keys that are given more than once, of which only the last counts. */
  repeated: string[];
} {
  const repeated = new Set<string>();
  const flags = parseFlags(argv, repeated);
  const fromFile = readConfigFile(flags, repeated);
  const clashes = [...flags.keys()].filter((name) => fromFile.has(name));
  if (clashes.length > 0) {
    const shown = clashes.map((name) => ({
      key: keyOf(name),
      flag: displayValue(flags.get(name)),
      file: displayValue(fromFile.get(name)),
    }));
    throw duplicateOptionsError(shown, stringOption(flags, "config-file", defaultConfigFile));
  }
  return { values: new Map([...fromFile, ...flags]), repeated: [...repeated] };
}

export function stringOption(
  values: ReadonlyMap<string, RawValue>,
  name: string,
  fallback: string,
): string {
  const value = values.get(name);
  return typeof value === "string" ? value : fallback;
}

export function listOption(values: ReadonlyMap<string, RawValue>, name: string): readonly string[] {
  const value = values.get(name);
  if (value === undefined || typeof value === "boolean") return [];
  return typeof value === "string" ? [value] : value;
}

export function isEnabled(values: ReadonlyMap<string, RawValue>, name: string): boolean {
  const value = values.get(name);
  if (value === undefined || /^(false|f|0)$/i.test(String(value))) return false;
  if (/^(true|t|1)$/i.test(String(value))) return true;
  throw badOption(name, String(value), "true or false");
}

function parseFlags(argv: readonly string[], repeated: Set<string>): Map<string, RawValue> {
  const command = new RedactingCommand("skepd")
    .description("The Skep daemon: cluster node and Docker Engine API server")
    .version(`skepd ${skepVersion}`, "-v, --version", "show the version and exit")
    .allowExcessArguments(false)
    .exitOverride();
  const seen = new Set<string>();
  // A key-only option exists in daemon.json, but has no flag.
  for (const option of daemonOptions.filter(({ isKeyOnly }) => !isKeyOnly)) {
    const { name, kind } = option;
    command.addOption(toOption(option)).on(`option:${name}`, () => {
      if (kind !== "list" && seen.has(name)) repeated.add(`--${name}`);
      seen.add(name);
    });
  }
  command.parse(argv, { from: "user" });
  const values = new Map<string, RawValue>();
  for (const option of command.options) {
    const value = command.getOptionValue(option.attributeName()) as RawValue | undefined;
    if (value !== undefined) values.set((option.long ?? "").slice("--".length), value);
  }
  return values;
}

function toOption(flag: DaemonOption): Option {
  const short = flag.short === undefined ? "" : `-${flag.short}, `;
  const argument = flag.kind === "bool" ? "[true|false]" : "<value>";
  const option = new Option(`${short}--${flag.name} ${argument}`, helpOf(flag));
  // commander would take --no-proxy for the negation of --proxy.
  option.negate = false;
  if (flag.kind === "list") {
    option.argParser((value: string, previous: string[] | undefined) => [
      ...(previous ?? []),
      value,
    ]);
  }
  return option;
}

function readConfigFile(
  fromArgv: ReadonlyMap<string, RawValue>,
  repeated: Set<string>,
): Map<string, RawValue> {
  const path = stringOption(fromArgv, "config-file", defaultConfigFile);
  let parsed: unknown;
  try {
    const text = decodeText(readFileSync(path), path);
    // Like dockerd, this accepts an empty file.
    parsed = text.trim() === "" ? {} : JSON.parse(text);
    for (const key of repeatedKeys(text)) repeated.add(`"${key}"`);
  } catch (error) {
    if (errnoCode(error) === "ENOENT" && !fromArgv.has("config-file")) return new Map();
    throw invalidArgument(`cannot read the configuration file ${path}: ${errorMessage(error)}`);
  }
  if (!isObject(parsed)) {
    throw invalidArgument(`the configuration file ${path} is not a JSON object`);
  }
  const byKey = new Map(
    daemonOptions.flatMap((option) => keysOf(option).map((key) => [key, option] as const)),
  );
  const values = new Map<string, RawValue>();
  for (const [key, value] of Object.entries(parsed).flatMap(spreadProxies)) {
    const flag = byKey.get(key);
    if (flag === undefined) {
      throw invalidArgument(`option "${key}" in ${path} is not known; correct or remove it`);
    }
    if (value === null) continue;
    if (values.has(flag.name)) repeated.add(`"${key}"`);
    values.set(flag.name, rawValue(flag, value));
  }
  return values;
}

/** `row` is the option's entry in the dockerd compatibility table. */
function helpOf({ row }: DaemonOption): string {
  if (row.treatment === "applied") return row.note;
  return `${row.treatment === "warned" ? "has no effect" : "is not supported"}: ${row.note}`;
}

// A map becomes the list that the repeated flag would give.
function rawValue({ key, kind }: DaemonOption, value: unknown): RawValue {
  if (Array.isArray(value)) return value.map(itemText);
  if (typeof value === "boolean") return value;
  if (kind !== "list" || typeof value !== "object" || value === null) return String(value);
  return Object.entries(value).map(
    ([name, item]) => `${name}=${key === "default-ulimits" ? ulimitText(item) : itemText(item)}`,
  );
}

// Field names are case-insensitive, as in Go's JSON decoder.
function ulimitText(limit: unknown): string {
  const fields = new Map(Object.entries(limit ?? {}).map(([name, n]) => [name.toLowerCase(), n]));
  return `${fields.get("soft") ?? ""}:${fields.get("hard") ?? ""}`;
}

function keyOf(name: string): string {
  return daemonOptions.find((flag) => flag.name === name)?.key ?? name;
}

function displayValue(value: RawValue | undefined): string {
  return Array.isArray(value) ? `[${value.join(" ")}]` : withoutCredentials(String(value));
}

// An address pool is an object in the file and "base=…,size=…" as a flag.
function itemText(item: unknown): string {
  if (typeof item !== "object" || item === null) return String(item);
  return Object.entries(item)
    .map(([key, value]) => `${key}=${String(value)}`)
    .join(",");
}
