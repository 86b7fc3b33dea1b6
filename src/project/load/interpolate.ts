import { Problems } from "../problems.ts";
import { SubstitutionError, substitute, type Variables } from "./substitute.ts";
import type { Entry, MapTree, Tree } from "./tree.ts";

/** Skep reads these keys, but a file may have them for a purpose of its own. */
const sharedKeys = ["x-routes", "x-access-log", "x-canary", "x-probe"];

/** For Compose, the keys below these are names, even if they begin with "x-". */
const namingKeys = "environment labels args services volumes networks secrets configs".split(" ");

/** Pure: replaces the variables in values, but not in keys. It warns of variables that are not set. */
export function interpolate(
  tree: MapTree,
  variables: Variables,
  problems: Problems,
  hasUserKeys = false,
): MapTree {
  const entries = new Map<string, Entry>();
  for (const [key, entry] of tree.entries) {
    const isShared = sharedKeys.includes(key);
    const isForeign = /^x-(?!autoscale$|skep-)/.test(key) && !isShared && !hasUserKeys;
    const reported = isShared && !problems.isUp ? new Problems() : problems;
    const isUsers = problems.isUp && !hasUserKeys && namingKeys.includes(key);
    entries.set(
      key,
      isForeign ? entry : { ...entry, value: filled(entry.value, variables, reported, isUsers) },
    );
  }
  return { ...tree, entries };
}

function filled(tree: Tree, variables: Variables, problems: Problems, hasUserKeys = false): Tree {
  switch (tree.kind) {
    case "map":
      return interpolate(tree, variables, problems, hasUserKeys);
    case "list":
      return { ...tree, items: tree.items.map((item) => filled(item, variables, problems)) };
    case "scalar": {
      if (typeof tree.value !== "string" || !tree.value.includes("$")) return tree;
      try {
        const text = substitute(
          tree.value,
          variables,
          (name, typed, isKept) => {
            const result = isKept
              ? `${typed} stays in the default`
              : "it is replaced by an empty string";
            problems.warn(tree.location, `variable ${name} is not set, so ${result}`);
            return "";
          },
          problems.isUp,
        );
        return { ...tree, value: text, text };
      } catch (error) {
        if (!(error instanceof SubstitutionError)) throw error;
        problems.error(tree.location, error.message);
        return tree;
      }
    }
  }
}
