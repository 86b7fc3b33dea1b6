import { byText } from "../../base/lists.ts";
import { withAddress } from "../syntax/port-addresses/address-text.ts";
import type { ServiceSpecJson } from "../wire/service.ts";

/** Fields in which false or zero differs from absent. Elsewhere such values, and empty ones, mean the same as none. */
const setWhenEmpty = /\.(Init|StopGracePeriod|RestartPolicy\.Delay)$/;

/** The keys by which the items of these lists are compared. Other lists are compared as a whole. */
const identities: Readonly<Record<string, (item: Fields) => unknown>> = {
  Mounts: (item) => item["Target"],
  // Such as "127.0.0.1:8080:80/tcp", or "80/tcp" without an address and a published port.
  Ports: (item) =>
    withAddress(
      String(item["HostIP"] ?? ""),
      `${item["PublishedPort"] ?? ""}:${item["TargetPort"]}/${item["Protocol"]}`,
    ).replace(/^:/, ""),
  Secrets: (item) => fieldsOf(item["File"])["Name"],
  Configs: (item) => fieldsOf(item["File"])["Name"],
  Networks: (item) => item["Target"],
  Ulimits: (item) => item["Name"],
};
const unorderedLists = ["Constraints", "CapabilityAdd", "CapabilityDrop", "Groups"];

type Fields = Readonly<Record<string, unknown>>;

type FieldText = (name: string, value: unknown) => string;

/** Maps the path of each field in a spec to its formatted value. Diffs and manual change records use these paths. */
export function flattenSpec(
  spec: ServiceSpecJson,
  networkName: (id: string) => string | undefined,
  fieldText: FieldText,
): Map<string, string> {
  const { Mode, TaskTemplate, ...rest } = spec;
  // These two are not user settings: ForceUpdate counts forced updates, and Runtime is always "container".
  const { ForceUpdate: _, Runtime: __, ...task } = TaskTemplate;
  const Networks = (task.Networks ?? []).map((network) => ({
    ...network,
    Aliases: [...(network.Aliases ?? [])].sort(byText),
    Target: networkName(network.Target ?? "") ?? network.Target,
  }));
  // The daemon stores a policy without a condition as "any".
  const RestartPolicy = task.RestartPolicy && {
    ...task.RestartPolicy,
    Condition: task.RestartPolicy.Condition || "any",
  };
  const flat = new Map<string, string>();
  flatten({ ...rest, TaskTemplate: { ...task, Networks, RestartPolicy } }, "", flat, fieldText);
  // An empty mode such as Global is meaningful, and so are 0 replicas.
  for (const [mode, details] of Object.entries(Mode)) {
    const numbers = Object.entries(fieldsOf(details));
    flat.set("Mode", mode);
    for (const [name, value] of numbers) flat.set(`Mode.${mode}.${name}`, String(value));
  }
  return flat;
}

/** Like `flattenSpec`, for any other object's spec, with unformatted values. */
export function flattenObject(spec: object): Map<string, string> {
  const flat = new Map<string, string>();
  flatten(spec, "", flat, (_, value) => String(value));
  return flat;
}

/** Returns the key function for the items of the named spec list, or undefined if the list is compared as a whole. */
export function itemKeyIn(name: string): ((item: unknown) => unknown) | undefined {
  const identity = Object.hasOwn(identities, name) ? identities[name] : undefined;
  return identity && ((item) => identity(fieldsOf(item)));
}

function flatten(
  value: unknown,
  path: string,
  flat: Map<string, string>,
  fieldText: FieldText,
): void {
  if (Array.isArray(value)) {
    flattenList(value, path, flat, fieldText);
  } else if (typeof value === "object" && value !== null) {
    for (const [key, field] of Object.entries(value)) {
      if (hasUserKeys(path)) flat.set(`${path}[${key}]`, JSON.stringify(field));
      else flatten(field, path === "" ? key : `${path}.${key}`, flat, fieldText);
    }
  } else if (!isEmpty(value) || setWhenEmpty.test(path)) {
    if (value !== undefined && value !== null) flat.set(path, fieldText(lastName(path), value));
  }
}

function flattenList(
  items: readonly unknown[],
  path: string,
  flat: Map<string, string>,
  fieldText: FieldText,
): void {
  if (items.length === 0) return;
  const name = lastName(path);
  const identity = itemKeyIn(name);
  if (name === "Env") {
    // A variable without "=" is removed from the image's environment.
    for (const item of items) {
      const [, key = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(String(item)) ?? [];
      flat.set(`${path}[${key}]`, value === undefined ? '"" (not set)' : JSON.stringify(value));
    }
  } else if (identity !== undefined) {
    for (const item of items) {
      const itemPath = `${path}[${identity(item)}]`;
      flat.set(itemPath, "(present)");
      flatten(item, itemPath, flat, fieldText);
    }
  } else if (name === "Hosts") {
    // Order matters only among the addresses of the same hostname.
    const hostOf = (line: unknown) => String(line).trim().split(/\s+/)[1] ?? "";
    flat.set(path, JSON.stringify(items.toSorted((a, b) => byText(hostOf(a), hostOf(b)))));
  } else {
    const texts = unorderedLists.includes(name) ? items.map(String).sort(byText) : items;
    flat.set(path, JSON.stringify(texts.map(canonical)));
  }
}

// Equal values get the same JSON, regardless of the order of fields and of empty ones.
function canonical(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const entries = Object.entries(value).filter(([, field]) => !isEmpty(field));
  return Object.fromEntries(
    entries.sort(([a], [b]) => byText(a, b)).map(([key, field]) => [key, canonical(field)]),
  );
}

// Users choose the keys of these maps, so an empty value is meaningful.
export function hasUserKeys(path: string): boolean {
  return ["Labels", "Options", "Sysctls", "DriverOpts"].includes(lastName(path));
}

/** The field name at the end of a path; "" if the path ends with a key in brackets. */
function lastName(path: string): string {
  return /([^.\]]+)$/.exec(path)?.[1] ?? "";
}

function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || value === "" || value === 0 || value === false;
}

function fieldsOf(value: unknown): Fields {
  return typeof value === "object" && value !== null ? (value as Fields) : {};
}
