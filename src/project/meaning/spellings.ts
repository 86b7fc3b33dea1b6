import { idleUpKeys, upKeys } from "../../api/fields/compose-up-keys.ts";
import { lastOfEach } from "../../base/lists.ts";
import {
  child,
  type MapTree,
  scalar,
  type Tree,
  textOf,
  withChild,
  withoutKeys,
} from "../load/tree.ts";

/** Returns undefined to remove the key. */
type Change = (value: Tree) => Tree | undefined;

const drop: Change = () => undefined;
const dropIf =
  (idle: RegExp): Change =>
  (value) =>
    value.kind === "scalar" && idle.test(value.text) ? undefined : value;
const replace =
  (pattern: RegExp, by: string): Change =>
  (value) => {
    const text = textOf(value) ?? "";
    return pattern.test(text) ? scalar(text.replace(pattern, by), value.location) : value;
  };

/** By paths below a service, which pass through lists. `*` stands for each key of a map. */
const changes: readonly (readonly [path: string, change: Change])[] = [
  ...idleUpKeys.map((path) => [path, drop] as const),
  ["depends_on.*.restart", drop],
  ["oom_kill_disable", dropIf(/^false$/)],
  ["restart", replace(/^none$/, "no")],
  ["restart", replace(/^any$/, "always")],
  ["image", dropIf(/^$/)],
  ["env_file.format", dropIf(/^dotenv$/)],
  // "${UID}:${GID}" becomes ":" in a shell that does not export them.
  ["user", replace(/:$/, "")],
  ["user", replace(/^:/, "0:")],
  // Docker publishes one port of a range.
  ["ports.published", replace(/^(\d+)-\d+$/, "$1")],
  ["ports.published", dropIf(/^$/)],
  ["ports", uniqueBy("host_ip", "published", "target", "protocol")],
  ["volumes", uniqueBy("target")],
  ["secrets", uniqueBy("source", "target", "env")],
  ["configs", uniqueBy("source", "target")],
  ["deploy.restart_policy.condition", replace(/^(always|unless-stopped)$/, "any")],
  ["deploy.restart_policy.condition", replace(/^no$/, "none")],
];

/** Pure: splits a service into the keys of `docker stack`, spelt as that takes them, and those of `upKeys`. */
export function splitService(service: MapTree): { readonly common: Tree; readonly up: MapTree } {
  const keys = Object.keys(upKeys.fields);
  // An unset variable leaves an empty text.
  const own = [...service.entries].filter(
    ([key, { value }]) => keys.includes(key) && textOf(value) !== "",
  );
  let common: Tree = withoutKeys(service, keys);
  for (const [path, change] of changes) common = changed(common, path.split("."), change) ?? common;
  return { common, up: { ...service, entries: new Map(own) } };
}

function changed(tree: Tree, path: readonly string[], change: Change): Tree | undefined {
  const [wanted, ...rest] = path;
  if (wanted === undefined) return change(tree);
  if (tree.kind === "scalar") return tree;
  if (tree.kind === "list")
    return { ...tree, items: tree.items.flatMap((item) => changed(item, path, change) ?? []) };
  let result = tree;
  for (const [key, { value }] of tree.entries) {
    if (wanted === key || wanted === "*")
      result = withChild(result, key, changed(value, rest, change));
  }
  return result;
}

// Of items that agree in these keys, Compose keeps the last.
function uniqueBy(...keys: readonly string[]): Change {
  return (tree) => {
    if (tree.kind !== "list") return tree;
    const identity = (item: Tree) => JSON.stringify(keys.map((key) => textOf(child(item, key))));
    return { ...tree, items: lastOfEach(tree.items, identity) };
  };
}
