import type { Problems } from "../problems.ts";
import { SubstitutionError, substitute, type Variables } from "./substitute.ts";
import type { Entry, MapTree, Tree } from "./tree.ts";

/** Pure: replaces the variables in values, but not in keys. It warns of variables that are not set. */
export function interpolate(
  tree: MapTree,
  variables: Variables,
  problems: Problems,
  isUp = false,
): MapTree {
  return entriesOf(tree, (value) => filled(value, variables, problems, isUp));
}

function filled(tree: Tree, variables: Variables, problems: Problems, isUp: boolean): Tree {
  switch (tree.kind) {
    case "map":
      return entriesOf(tree, (value) => filled(value, variables, problems, isUp));
    case "list":
      return { ...tree, items: tree.items.map((item) => filled(item, variables, problems, isUp)) };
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
          isUp,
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

function entriesOf(tree: MapTree, change: (value: Tree) => Tree): MapTree {
  const entries = new Map<string, Entry>();
  for (const [key, entry] of tree.entries) {
    const isForeign = key.startsWith("x-") && key !== "x-autoscale";
    entries.set(key, isForeign ? entry : { ...entry, value: change(entry.value) });
  }
  return { ...tree, entries };
}
