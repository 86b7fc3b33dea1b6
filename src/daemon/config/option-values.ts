import { readFileSync } from "node:fs";
import { Command, Option } from "commander";
import { decodeText } from "../../base/decode-text.ts";
import { ClusterError, errnoCode, errorMessage } from "../../base/errors.ts";
import { skepVersion } from "../../base/version.ts";
import { withoutCredentials } from "../../image/registry/http/choose-proxy.ts";
import { type Flag, flags, ignoredFlags } from "./flags.ts";
import { badOption, duplicateOptions } from "./option-checks.ts";
import { spreadProxies } from "./registry-options.ts";

/** An option as the user wrote it, before it is checked. */
export type RawValue = string | boolean | readonly string[];

export const defaultConfigFile = "/etc/skep/daemon.json";

/** The options of the command line and of the configuration file, by the names of their flags. */
export function readOptionValues(argv: readonly string[]): Map<string, RawValue> {
  const flags = parseFlags(argv);
  const fromFile = readConfigFile(flags);
  const clashes = [...flags.keys()].filter((name) => fromFile.has(name));
  if (clashes.length > 0) {
    const shown = clashes.map((name) => ({
      key: keyOf(name),
      flag: shownValue(flags.get(name)),
      file: shownValue(fromFile.get(name)),
    }));
    throw duplicateOptions(shown, textOf(flags, "config-file", defaultConfigFile));
  }
  return new Map([...fromFile, ...flags]);
}

export function textOf(
  values: ReadonlyMap<string, RawValue>,
  name: string,
  fallback: string,
): string {
  const value = values.get(name);
  return typeof value === "string" ? value : fallback;
}

export function listOf(values: ReadonlyMap<string, RawValue>, name: string): readonly string[] {
  const value = values.get(name);
  if (value === undefined || typeof value === "boolean") return [];
  return typeof value === "string" ? [value] : value;
}

export function isEnabled(values: ReadonlyMap<string, RawValue>, name: string): boolean {
  const value = values.get(name);
  if (value === undefined || value === false || value === "false" || value === "0") return false;
  if (value === true || value === "true" || value === "1") return true;
  throw badOption(name, String(value), "true or false");
}

function parseFlags(argv: readonly string[]): Map<string, RawValue> {
  const command = new Command("skepd")
    .description("The Skep daemon: cluster node and Docker Engine API server")
    .version(`skepd ${skepVersion}`, "-v, --version", "show the version and exit")
    .allowExcessArguments(false)
    .exitOverride();
  for (const flag of [...flags, ...ignoredFlags]) {
    if (flag.name !== "no-new-privileges") command.addOption(toOption(flag));
  }
  // commander would take this for the negation of an option "new-privileges".
  const rest = argv.filter((text) => !/^--no-new-privileges(=|$)/.test(text));
  command.parse(rest, { from: "user" });
  const values = new Map<string, RawValue>();
  if (rest.length < argv.length) values.set("no-new-privileges", true);
  for (const option of command.options) {
    const value = command.getOptionValue(option.attributeName()) as RawValue | undefined;
    if (value !== undefined) values.set((option.long ?? "").slice(2), value);
  }
  return values;
}

function toOption(flag: Flag): Option {
  const short = flag.short === undefined ? "" : `-${flag.short}, `;
  const argument = flag.kind === "bool" ? "[true|false]" : "<value>";
  const option = new Option(`${short}--${flag.name} ${argument}`, flag.help);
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

function readConfigFile(fromArgv: ReadonlyMap<string, RawValue>): Map<string, RawValue> {
  const path = textOf(fromArgv, "config-file", defaultConfigFile);
  let parsed: unknown;
  try {
    const text = decodeText(readFileSync(path), path);
    // Like dockerd, this accepts an empty file.
    parsed = text.trim() === "" ? {} : JSON.parse(text);
  } catch (error) {
    if (errnoCode(error) === "ENOENT" && !fromArgv.has("config-file")) return new Map();
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `cannot read the configuration file ${path}: ${errorMessage(error)}`,
    );
  }
  if (parsed === null || typeof parsed !== "object" || Array.isArray(parsed)) {
    throw new ClusterError(
      "INVALID_ARGUMENT",
      `the configuration file ${path} is not a JSON object`,
    );
  }
  const byKey = new Map([...flags, ...ignoredFlags].map((flag) => [flag.key ?? flag.name, flag]));
  const values = new Map<string, RawValue>();
  for (const [key, value] of Object.entries(parsed).flatMap(spreadProxies)) {
    const flag = byKey.get(key);
    if (flag === undefined) {
      throw new ClusterError(
        "INVALID_ARGUMENT",
        `option "${key}" in ${path} is not known; correct or remove it`,
      );
    }
    if (key === "log-opts" && typeof value === "object" && !Array.isArray(value)) {
      const pairs = Object.entries(value ?? {}).map((pair) => pair.join("="));
      values.set(flag.name, pairs);
      continue;
    }
    values.set(
      flag.name,
      Array.isArray(value)
        ? value.map(itemText)
        : typeof value === "boolean"
          ? value
          : String(value),
    );
  }
  return values;
}

function keyOf(name: string): string {
  return [...flags, ...ignoredFlags].find((flag) => flag.name === name)?.key ?? name;
}

function shownValue(value: RawValue | undefined): string {
  return Array.isArray(value) ? `[${value.join(" ")}]` : withoutCredentials(String(value));
}

// An address pool is an object in the file and "base=…,size=…" as a flag.
function itemText(item: unknown): string {
  if (typeof item !== "object" || item === null) return String(item);
  return Object.entries(item)
    .map(([key, value]) => `${key}=${String(value)}`)
    .join(",");
}
