import { homedir } from "node:os";
import { resolve } from "node:path";
import type { Problems, SourceLocation } from "../problems.ts";
import { resemblesReadOnly } from "../values/protective-options.ts";
import { seccompFileOf } from "../values/security-options.ts";
import { parseShortPort } from "./short-ports.ts";
import { parseShortVolume } from "./short-volumes.ts";
import {
  child,
  type Entry,
  list,
  type MapTree,
  map,
  type ScalarTree,
  scalar,
  type Tree,
  textOf,
  withChild,
} from "./tree.ts";

/** The maximum number of ports in a file, after expanding ranges. A host has only 65,535 per protocol. */
const portsMax = 100_000;

type Transform = (tree: Tree) => Tree;

/**
 * Converts short syntax to long syntax, and resolves paths against `folder`, so that files can be merged. Reports
 * invalid short syntax. Values of the wrong type are left for the decoder to report.
 */
export function toLongForms(file: MapTree, folder: string, problems: Problems): MapTree {
  const forms = new LongForms(folder, problems);
  let result = file;
  for (const name of ["services", "networks", "volumes", "secrets", "configs"]) {
    const section = child(result, name);
    const transform: Transform = (tree) =>
      name === "services" ? forms.service(tree) : forms.object(tree);
    if (section?.kind === "map") result = withChild(result, name, eachValue(section, transform));
  }
  return result;
}

class LongForms {
  readonly #folder: string;
  readonly #problems: Problems;
  #portCount = 0;

  constructor(folder: string, problems: Problems) {
    this.#folder = folder;
    this.#problems = problems;
  }

  service(tree: Tree): Tree {
    const emptyValue: Transform = (item) => scalar("", item.location);
    const noValue: Transform = (item) => scalar(null, item.location);
    const noFields: Transform = (item) => map({}, item.location);
    const hooks: Transform = (value) =>
      eachItem(value, (item) => [
        transformKeys(item, { environment: (pairs) => this.#pairsToMap(pairs, noValue) }),
      ]);
    return transformKeys(tree, {
      build: (value) =>
        transformKeys(this.#build(toMap(value, "context")), {
          args: (args) => this.#buildPairs(args, noValue),
          labels: (labels) => this.#buildPairs(labels, emptyValue),
          additional_contexts: (contexts) =>
            this.#resolvePaths(this.#buildPairs(contexts, emptyValue), isRemoteContext),
          ssh: (agents) =>
            this.#resolvePaths(this.#buildPairs(toList(agents), emptyValue), () => false),
          extra_hosts: normalizeHosts,
          secrets: (secrets) => eachItem(secrets, (item) => [toMap(item, "source")]),
        }),
      environment: (value) => this.#pairsToMap(value, noValue),
      labels: (value) => this.#pairsToMap(value, emptyValue),
      sysctls: (value) => this.#pairsToMap(value, emptyValue),
      deploy: (value) =>
        transformKeys(value, { labels: (labels) => this.#pairsToMap(labels, emptyValue) }),
      networks: (value) => namesToMap(value, noValue),
      depends_on: (value) => namesToMap(value, noFields),
      env_file: (value) =>
        eachItem(toList(value), (item) => [this.#resolvePathAt(toMap(item, "path"), "path")]),
      label_file: (value) =>
        eachItem(toList(value), (item) => {
          // Unlike an env file, a label file stays a plain path.
          const resolved = this.#resolvePathAt(toMap(item, "path"), "path");
          return [child(resolved, "path") ?? item];
        }),
      post_start: hooks,
      pre_stop: hooks,
      dns: toList,
      dns_search: toList,
      tmpfs: toList,
      security_opt: (value) => eachItem(value, (item) => [this.#securityOption(item)]),
      extra_hosts: normalizeHosts,
      ports: (value) => eachItem(value, (item) => this.#ports(item)),
      volumes: (value) => eachItem(value, (item) => this.#volume(item)),
      secrets: (value) => eachItem(value, (item) => [toMap(item, "source")]),
      configs: (value) => eachItem(value, (item) => [toMap(item, "source")]),
    });
  }

  /** Converts a top-level network, volume, secret or config. */
  object(tree: Tree): Tree {
    const long = transformKeys(tree, {
      labels: (value) => this.#pairsToMap(value, (item) => scalar("", item.location)),
    });
    const external = child(long, "external");
    if (long.kind !== "map" || external?.kind !== "map") return this.#resolvePathAt(long, "file");
    const name = child(external, "name");
    this.#problems.warn(
      external.location,
      "external.name is deprecated; use external: true and name",
    );
    return withChild(
      withChild(long, "external", scalar(true, external.location)),
      "name",
      child(long, "name") ?? name,
    );
  }

  // Converts ["A=1", "B"] to {A: "1", B: defaultValue}.
  #pairsToMap(tree: Tree, defaultValue: Transform): Tree {
    if (tree.kind !== "list") return tree;
    const entries = new Map<string, Entry>();
    for (const item of tree.items) {
      const text = textOf(item);
      if (text === undefined) {
        this.#problems.error(item.location, "an item of this list must be KEY=value");
        continue;
      }
      if (text === "") continue;
      const index = text.indexOf("=");
      const key = index < 0 ? text : text.slice(0, index);
      const value = index < 0 ? defaultValue(item) : scalar(text.slice(index + 1), item.location);
      if (key === "") this.#problems.error(item.location, `"${text}" must be KEY=value`);
      else entries.set(key, { keyLocation: item.location, value });
    }
    return { kind: "map", entries, location: tree.location, tag: tree.tag };
  }

  #ports(item: Tree): Tree[] {
    const text = textOf(item);
    if (text === undefined) return [item];
    // An unset variable in place of the address leaves ":80:80". Compose accepts that, so drop the leading colon.
    const ports = parseShortPort(
      this.#problems.isComposeMode ? text.replace(/^:(?=[\d-]*:[^:]*$)/, "") : text,
    );
    if (typeof ports === "string") {
      this.#problems.error(item.location, ports);
      return [];
    }
    this.#portCount += ports.length;
    if (this.#portCount <= portsMax) return ports.map((port) => treeOf(port, item.location));
    this.#problems.error(item.location, `more than ${portsMax} ports after expanding the ranges`);
    return [];
  }

  #volume(item: Tree): Tree[] {
    const text = textOf(item);
    let long = item;
    if (text !== undefined) {
      const { location } = item;
      const onUnknown = (option: string) => {
        const message = `"${text}": "${option}" is not a mount option`;
        if (resemblesReadOnly(option))
          this.#problems.drop({ location, message: `${message}; did you mean ro?` });
        else
          this.#problems.warn(location, `${message}, and is ignored; write options such as ro,z`);
      };
      const volume = parseShortVolume(text, this.#problems.isComposeMode ? onUnknown : undefined);
      if (typeof volume === "string") {
        this.#problems.error(item.location, volume);
        return [];
      }
      long = treeOf(volume, item.location);
    }
    return [textOf(child(long, "type")) === "bind" ? this.#resolvePathAt(long, "source") : long];
  }

  #securityOption(item: Tree): Tree {
    const file = seccompFileOf(textOf(item) ?? "");
    return file === undefined
      ? item
      : scalar(`seccomp=${absolute(this.#folder, file)}`, item.location);
  }

  // An error in `build` matters only if the image is built, so leave invalid lists for the decoder to report.
  #buildPairs(tree: Tree, missing: Transform): Tree {
    const hasKey = (item: Tree) => /^[^=]/.test(textOf(item) ?? "");
    const isInvalid = tree.kind === "list" && !tree.items.every(hasKey);
    return isInvalid ? tree : this.#pairsToMap(tree, missing);
  }

  // A build context may be a URL instead of a path.
  #build(tree: Tree): Tree {
    const context = textOf(child(tree, "context")) ?? "";
    return isRemoteContext(context) ? tree : this.#resolvePathAt(tree, "context");
  }

  #resolvePaths(tree: Tree, shouldSkip: (text: string) => boolean): Tree {
    if (tree.kind !== "map") return tree;
    return eachValue(tree, (value) => {
      const text = textOf(value);
      return !text || shouldSkip(text)
        ? value
        : scalar(absolute(this.#folder, text), value.location);
    });
  }

  #resolvePathAt(tree: Tree, key: string): Tree {
    const path = child(tree, key);
    if (tree.kind !== "map" || path?.kind !== "scalar" || typeof path.value !== "string") {
      return tree;
    }
    const resolved = scalar(absolute(this.#folder, path.value), path.location);
    return withChild(tree, key, { ...resolved, writtenPath: path.value });
  }
}

/** Converts "./a" and "~/a" to absolute paths. */
export function absolute(folder: string, path: string): string {
  const expanded = /^~(\/|$)/.test(path) ? `${homedir()}${path.slice(1)}` : path;
  return resolve(folder, expanded);
}

function isRemoteContext(text: string): boolean {
  return /^[\w.+-]+:|^github\.com\/|^git@/.test(text);
}

function eachValue(tree: MapTree, transform: Transform): MapTree {
  const entries = new Map<string, Entry>();
  for (const [key, entry] of tree.entries) {
    entries.set(key, { ...entry, value: transform(entry.value) });
  }
  return { ...tree, entries };
}

function transformKeys(tree: Tree, transforms: Readonly<Record<string, Transform>>): Tree {
  if (tree.kind !== "map") return tree;
  let result = tree;
  for (const [key, transform] of Object.entries(transforms)) {
    const value = child(result, key);
    if (value !== undefined) result = withChild(result, key, transform(value));
  }
  return result;
}

function eachItem(tree: Tree, transform: (item: Tree) => readonly Tree[]): Tree {
  return tree.kind === "list" ? { ...tree, items: tree.items.flatMap(transform) } : tree;
}

function toList(tree: Tree): Tree {
  return textOf(tree) === undefined ? tree : list([tree], tree.location, tree.tag);
}

function toMap(tree: Tree, key: string): Tree {
  return textOf(tree) === undefined ? tree : map({ [key]: tree }, tree.location);
}

function namesToMap(tree: Tree, defaultValue: Transform): Tree {
  if (tree.kind !== "list") return tree;
  const fields: Record<string, Tree> = {};
  for (const item of tree.items) {
    const name = textOf(item);
    if (name === undefined) return tree; // The decoder reports that it must be a map.
    fields[name] = defaultValue(item);
  }
  return map(fields, tree.location, tree.tag);
}

// Converts {a: 1.2.3.4} and ["a=1.2.3.4"] to ["a:1.2.3.4"].
function normalizeHosts(tree: Tree): Tree {
  if (tree.kind === "list") {
    return eachItem(tree, (item) => {
      const [, name, ip] = /^([^=:]+)=(.*)$/.exec(textOf(item) ?? "") ?? [];
      return [name === undefined ? item : scalar(`${name}:${ip}`, item.location)];
    });
  }
  if (tree.kind !== "map") return tree;
  const items = [...tree.entries].flatMap(([name, { value }]) => {
    const ips = value.kind === "list" ? value.items : [value];
    return ips.map((ip) => scalar(`${name}:${textOf(ip) ?? ""}`, ip.location));
  });
  return list(items, tree.location, tree.tag);
}

function treeOf(value: object, location: SourceLocation): MapTree {
  const fields: Record<string, Tree> = {};
  for (const [key, field] of Object.entries(value)) {
    fields[key] =
      typeof field === "object"
        ? treeOf(field as object, location)
        : scalar(field as ScalarTree["value"], location);
  }
  return map(fields, location);
}
