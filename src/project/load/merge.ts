import { readDeviceMapping } from "../../api/syntax/privileges/device-requests.ts";
import { routeNameIn } from "../../api/syntax/routes/route-text.ts";
import {
  child,
  type Entry,
  isNull,
  type ListTree,
  type MapTree,
  type Tree,
  textOf,
  withChild,
} from "./tree.ts";

/** Lists that a later file replaces instead of extending. */
const replacedLists = ["command", "entrypoint", "healthcheck.test"];

/** The key of list items. A later file replaces items of the same key (Compose specification, "Unique resources"). */
const identities: Readonly<Record<string, (item: Tree) => string | undefined>> = {
  volumes: (item) => textOf(child(item, "target")),
  secrets: (item) =>
    textOf(child(item, "env")) ?? textOf(child(item, "target")) ?? textOf(child(item, "source")),
  configs: (item) => textOf(child(item, "target")) ?? textOf(child(item, "source")),
  devices: deviceIdentity,
  routes: routeIdentity,
  "x-routes": routeIdentity,
  env_file: (item) => textOf(child(item, "path")),
};

/** Merges two files in long syntax. Values of the later one take precedence (Compose specification, "Merge"). */
export function mergeFiles(base: MapTree, later: MapTree): MapTree {
  const services = child(base, "services");
  const laterServices = child(later, "services");
  const merged = mergeMaps(base, later, (key, a, b) => mergeTrees(a, b, `/${key}`));
  if (services?.kind !== "map" || laterServices?.kind !== "map") return merged;
  // Services have special merge rules, so their result replaces that of the generic merge.
  const both = mergeMaps(services, laterServices, (_, a, b) => mergeServices(a, b));
  return withChild(merged, "services", both);
}

/** Merges a service with its definition in a later file, or with the service that extends it. */
export function mergeServices(base: Tree, later: Tree): Tree {
  return mergeTrees(base, later, "");
}

/** Removes the values with the tag `!reset`. */
export function withoutResets(tree: Tree): Tree {
  if (tree.kind === "list") {
    return { ...tree, items: tree.items.filter(isNotReset).map(withoutResets) };
  }
  if (tree.kind === "scalar") return tree;
  const remaining = [...tree.entries].filter(([, { value }]) => isNotReset(value));
  const entries = remaining.map(
    ([key, entry]) => [key, { ...entry, value: withoutResets(entry.value) }] as const,
  );
  return { ...tree, entries: new Map<string, Entry>(entries) };
}

// `path` is relative to the service, such as "deploy.labels". Paths of other objects begin with "/", so that no special
// rule matches.
function mergeTrees(base: Tree, later: Tree, path: string): Tree {
  // Either tag, `!override` or `!reset`, discards the earlier value.
  if (later.tag !== undefined || replacedLists.includes(path)) return later;
  if (isNull(later)) return base;
  if (base.kind === "map" && later.kind === "map") {
    if (path === "logging" && hasOtherDriver(base, later)) return later;
    return mergeMaps(base, later, (key, a, b) =>
      mergeTrees(a, b, path === "" ? key : `${path}.${key}`),
    );
  }
  if (base.kind !== "list" || later.kind !== "list") return later;
  return path === "ports" ? mergePorts(base, later) : mergeLists(base, later, path);
}

function mergeMaps(
  base: MapTree,
  later: MapTree,
  merge: (key: string, base: Tree, later: Tree) => Tree,
): MapTree {
  const entries = new Map(base.entries);
  for (const [key, entry] of later.entries) {
    const before = entries.get(key);
    const value = before === undefined ? entry.value : merge(key, before.value, entry.value);
    entries.set(key, { keyLocation: entry.keyLocation, value });
  }
  return { ...base, entries };
}

function mergeLists(base: ListTree, later: ListTree, path: string): ListTree {
  const identity = identities[path] ?? textOf;
  const items = [...base.items];
  const indexByKey = new Map<string, number>();
  for (const [index, item] of items.entries()) {
    const key = identity(item);
    if (key !== undefined && !indexByKey.has(key)) indexByKey.set(key, index);
  }
  const laterItems = new Set<Tree | undefined>(later.items);
  for (const item of later.items) {
    const key = identity(item);
    const existingIndex = key === undefined ? undefined : indexByKey.get(key);
    const existing = existingIndex === undefined ? undefined : items[existingIndex];
    // Two different routes of one name in one file must both stay, so that the deploy is refused. Otherwise the second
    // would silently remove the options of the first.
    const isConflict =
      identity === routeIdentity && laterItems.has(existing) && textOf(existing) !== textOf(item);
    const index = (isConflict ? undefined : existingIndex) ?? items.length;
    items[index] = item;
    if (key !== undefined) indexByKey.set(key, index);
  }
  return { ...base, items };
}

// A port may be listed once per host address. The later file replaces all entries for the port, so that it can restrict
// to one address a port that the earlier file publishes on all.
function mergePorts(base: ListTree, later: ListTree): ListTree {
  // The later file's entries, by port and then by host address.
  const groups = new Map<string | undefined, Map<string | undefined, Tree>>();
  for (const item of later.items) {
    const group = groups.get(portIdentity(item)) ?? new Map<string | undefined, Tree>();
    groups.set(portIdentity(item), group.set(textOf(child(item, "host_ip")), item));
  }
  const items = [...base.items, ...later.items].flatMap((item) => {
    const group = groups.get(portIdentity(item));
    if (group === undefined) return item;
    // Emit the group where its port first occurs. Clearing it drops the port's other occurrences.
    const entries = [...group.values()];
    group.clear();
    return entries;
  });
  return { ...base, items };
}

// Ports are the same when they publish the same port, or have the same target and publish none.
function portIdentity(item: Tree): string | undefined {
  const protocol = textOf(child(item, "protocol"))?.toLowerCase() ?? "tcp";
  const published = textOf(child(item, "published"));
  return published === undefined
    ? `>${textOf(child(item, "target"))}/${protocol}`
    : `${published}/${protocol}`;
}

// Devices are the same when they have the same path in the container.
function deviceIdentity(item: Tree): string | undefined {
  const text = textOf(child(item, "target") ?? child(item, "source") ?? item);
  return readDeviceMapping(text ?? "")?.path ?? text;
}

function hasOtherDriver(base: Tree, later: Tree): boolean {
  const driver = textOf(child(later, "driver"));
  return driver !== undefined && driver !== textOf(child(base, "driver"));
}

function isNotReset(tree: Tree): boolean {
  return tree.tag !== "reset";
}

function routeIdentity(item: Tree): string | undefined {
  const text = textOf(item);
  return text && routeNameIn(text);
}
