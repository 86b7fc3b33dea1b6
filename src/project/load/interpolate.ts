import { Problems, type SourceLocation } from "../problems.ts";
import { expand } from "./expand.ts";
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
        const text =
          (problems.readsAsCompose(tree.location.file)
            ? asCompose(tree.value, tree.location, variables, problems)
            : undefined) ??
          substitute(tree.value, variables, warnOfUnset(tree.location, problems), problems.isUp);
        return { ...tree, value: text, text };
      } catch (error) {
        if (!(error instanceof SubstitutionError)) throw error;
        problems.error(tree.location, error.message);
        return tree;
      }
    }
  }
}

function warnOfUnset(location: SourceLocation, problems: Problems) {
  return (name: string, typed: string, isKept = false): string => {
    const result = isKept ? `${typed} stays in the default` : "it is replaced by an empty string";
    problems.warn(location, `variable ${name} is not set, so ${result}`);
    return "";
  };
}

function asCompose(
  text: string,
  location: SourceLocation,
  variables: Variables,
  problems: Problems,
): string | undefined {
  const value = expand(text, variables, warnOfUnset(location, problems));
  const former = formerValue(text, variables) ?? value;
  if (value === undefined && former !== undefined)
    problems.warn(location, "Compose refuses a default in this text; move it into .env");
  if (value === undefined || former === undefined || former === value) return value;
  // The readings differ only in defaults.
  const names = new Set(text.match(/(?<=\$\{)\w+(?=:?[-?+])/g));
  const name = `the text with ${[...names].join(", ")}`;
  const doubt =
    former.split("$").length > value.split("$").length
      ? `a $ in a default is no longer kept; write $$ for each dollar sign, and \${NAME} for a variable`
      : undefined;
  problems.corrections.push({ location, name, value, former, doubt });
  return value;
}

function formerValue(text: string, variables: Variables): string | undefined {
  try {
    return substitute(text, variables, undefined, true);
  } catch (error) {
    if (error instanceof SubstitutionError) return undefined;
    throw error;
  }
}
