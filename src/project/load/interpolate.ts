import { expand } from "../../api/syntax/variables/expand.ts";
import { ExpansionError, ExpansionLimit } from "../../api/syntax/variables/expansion-limit.ts";
import {
  SubstitutionError,
  substitute,
  type Variables,
} from "../../api/syntax/variables/substitute.ts";
import {
  type ParserDifference,
  Problems,
  ProblemsError,
  type SourceLocation,
} from "../problems.ts";
import type { Entry, MapTree, Tree } from "./tree.ts";

/** Extension keys that Skep reads, but that a compose file may also use for its own purposes. */
const sharedKeys = ["x-routes", "x-access-log", "x-canary", "x-probe"];

/** Sections whose keys are user-chosen names. Compose does not treat an "x-" key in them as an extension. */
const sectionsWithUserKeys =
  "environment labels args services volumes networks secrets configs".split(" ");

/**
 * Substitutes variables in values, but not in keys or in other tools' `x-` extensions. Warns about unset variables.
 * `hasUserKeys` is true if `tree` is one of the `sectionsWithUserKeys`.
 *
 * `skep deploy` follows Docker Compose (Compose mode). `skep stack deploy` follows `docker stack`.
 */
export function interpolate(
  tree: MapTree,
  variables: Variables,
  problems: Problems,
  hasUserKeys = false,
): MapTree {
  const entries = new Map<string, Entry>();
  for (const [key, entry] of tree.entries) {
    if (!hasUserKeys && isForeignExtension(key)) {
      entries.set(key, entry);
      continue;
    }
    // A shared key may hold another tool's syntax, which must not fail `skep stack deploy`.
    const discardsErrors = sharedKeys.includes(key) && !problems.isComposeMode;
    const childProblems = discardsErrors ? new Problems() : problems;
    childProblems.expansion = problems.expansion;
    // A user-chosen name, such as a service called "labels", is not a section.
    const isSectionWithUserKeys = !hasUserKeys && sectionsWithUserKeys.includes(key);
    const childHasUserKeys = problems.isComposeMode && isSectionWithUserKeys;
    const value = interpolateValue(entry.value, variables, childProblems, childHasUserKeys);
    // An unset variable may have held the options of a route.
    if (discardsErrors)
      for (const { location, message } of childProblems.warnings) problems.warn(location, message);
    entries.set(key, { ...entry, value });
  }
  return { ...tree, entries };
}

function isForeignExtension(key: string): boolean {
  const isReadBySkep =
    key === "x-autoscale" || key.startsWith("x-skep-") || sharedKeys.includes(key);
  return key.startsWith("x-") && !isReadBySkep;
}

function interpolateValue(
  tree: Tree,
  variables: Variables,
  problems: Problems,
  hasUserKeys = false,
): Tree {
  switch (tree.kind) {
    case "map":
      return interpolate(tree, variables, problems, hasUserKeys);
    case "list":
      return {
        ...tree,
        items: tree.items.map((item) => interpolateValue(item, variables, problems)),
      };
    case "scalar": {
      if (typeof tree.value !== "string" || !tree.value.includes("$")) return tree;
      try {
        const text = expandText(tree.value, tree.location, variables, problems);
        return { ...tree, value: text, text };
      } catch (error) {
        // All later variables would fail too.
        if (error instanceof ExpansionError)
          throw new ProblemsError([{ location: tree.location, message: error.message }]);
        if (!(error instanceof SubstitutionError)) throw error;
        problems.error(tree.location, error.message);
        return tree;
      }
    }
  }
}

function warnOfUnset(location: SourceLocation, problems: Problems) {
  return (name: string, reference: string, staysLiteral = false): string => {
    const result = staysLiteral
      ? `${reference} stays in the default`
      : "it is replaced by an empty string";
    problems.warn(location, `variable ${name} is not set, so ${result}`);
    return "";
  };
}

// Uses the rules of `skep stack deploy` if Compose's do not apply to the file, or if Compose rejects the text.
function expandText(
  text: string,
  location: SourceLocation,
  variables: Variables,
  problems: Problems,
): string {
  const onUnset = warnOfUnset(location, problems);
  const counted = problems.expansion.counting(variables);
  if (problems.usesComposeParser(location.file)) {
    // Each value is undefined if its rules reject the text.
    const value = expand(text, counted, onUnset);
    const stackValue = expandAsStack(text, variables);
    if (value !== undefined) {
      if (stackValue !== undefined && stackValue !== value)
        problems.parserDifferences.push(describeDifference(text, location, value, stackValue));
      return value;
    }
    if (stackValue !== undefined)
      problems.warn(location, "Compose refuses a default in this text; move it into .env");
  }
  return substitute(text, counted, onUnset, problems.isComposeMode);
}

function describeDifference(
  text: string,
  location: SourceLocation,
  value: string,
  stackValue: string,
): ParserDifference {
  // The two sets of rules differ only in defaults, so name the variables that have an operator such as `:-`.
  const names = new Set(text.match(/(?<=\$\{)\w+(?=:?[-?+])/g));
  const name = `the text with ${[...names].join(", ")}`;
  const losesDollarSign = stackValue.split("$").length > value.split("$").length;
  const caveat = losesDollarSign
    ? `a $ in a default is not kept; write $$ for each dollar sign, and \${NAME} for a variable`
    : undefined;
  return { location, name, value, stackValue, caveat };
}

function expandAsStack(text: string, variables: Variables): string | undefined {
  try {
    return substitute(text, new ExpansionLimit("project").counting(variables), undefined, true);
  } catch (error) {
    if (error instanceof SubstitutionError) return undefined;
    throw error;
  }
}
