import { parseDotenv } from "../../api/syntax/variables/dotenv.ts";
import { onlyAssignments } from "./env-texts.ts";

interface Assignment {
  readonly name: string;
  readonly text: string;
  /** The variables that its value refers to. */
  readonly references: readonly string[];
  /** The assignments that must come before it in the merged file. */
  readonly dependencies: Assignment[];
}

/**
 * Merges two copies of an env file. If both set a variable, only the assignments in `top` remain.
 *
 * A reference such as `$A` sees only earlier lines, so the order matters. An assignment from `base` goes before `top`
 * if `top` refers to it. Otherwise it goes after `top`, where its own references see the values of `top`. If the two
 * files refer to each other, their assignments are sorted by their dependencies, and comments are dropped. Within a
 * cycle of references, `base` goes first, so `top` always sees its values.
 */
export function layeredText(base: string, top: string): string {
  const topAssignments = assignmentsIn(top);
  const topNames = new Set(topAssignments.map(({ name }) => name));
  const baseAssignments = assignmentsIn(base).filter(({ name }) => !topNames.has(name));
  const used = namesUsedBy(top, baseAssignments);
  const before = baseAssignments.filter(({ name }) => used.has(name));
  const after = onlyAssignments(base, (name) => !topNames.has(name) && !used.has(name));
  const referToEachOther = before.some(({ references }) =>
    references.some((name) => topNames.has(name)),
  );
  if (referToEachOther) {
    addDependencies(topAssignments, before);
    addDependencies(before, topAssignments);
    return textOf(inDependencyOrder([...before, ...topAssignments])) + after;
  }
  const separator = after && !top.endsWith("\n") ? "\n" : "";
  return textOf(before) + top + separator + after;
}

function assignmentsIn(file: string): Assignment[] {
  const { assignments, sourceTexts } = parseDotenv(file, () => undefined);
  return assignments.map(({ name }, index) => {
    const text = sourceTexts[index] ?? "";
    return { name, text, references: referencesIn(text), dependencies: [] };
  });
}

function referencesIn(text: string): string[] {
  return [...text.matchAll(/\$\{?(\w+)/g)].map(([, name = ""]) => name);
}

function textOf(assignments: readonly Assignment[]): string {
  return assignments.map(({ text }) => `${text}\n`).join("");
}

// The variables that `text` refers to, directly or through `definitions`.
function namesUsedBy(text: string, definitions: readonly Assignment[]): Set<string> {
  const definitionsByName = Map.groupBy(definitions, ({ name }) => name);
  const used = new Set(referencesIn(text));
  // The loop also visits the names that it adds.
  for (const name of used)
    for (const { references } of definitionsByName.get(name) ?? [])
      for (const reference of references) used.add(reference);
  return used;
}

// A reference depends on the latest earlier assignment in its own file, or else on the last one in the other file.
// An assignment also stays behind the earlier lines of its file that set or refer to the same variable. Otherwise an
// earlier `${A:-default}` would see the new value.
function addDependencies(file: readonly Assignment[], otherFile: readonly Assignment[]): void {
  const latest = new Map(otherFile.map((assignment) => [assignment.name, assignment]));
  const mustPrecedeNext = new Map<string, Assignment[]>();
  for (const assignment of file) {
    const { name, references, dependencies } = assignment;
    for (const earlier of mustPrecedeNext.get(name) ?? []) dependencies.push(earlier);
    for (const reference of references) {
      const definition = latest.get(reference);
      if (definition !== undefined) dependencies.push(definition);
      const earlierLines = mustPrecedeNext.get(reference) ?? [];
      earlierLines.push(assignment);
      mustPrecedeNext.set(reference, earlierLines);
    }
    latest.set(name, assignment);
    mustPrecedeNext.set(name, [assignment]);
  }
}

// A depth-first topological sort. Assignments that are in a cycle, or depend on one, come last in their given order.
// It uses its own stack, because a chain of references can be as long as the file.
function inDependencyOrder(assignments: readonly Assignment[]): Assignment[] {
  const sorted = new Set<Assignment>();
  const visited = new Set<Assignment>();
  const stack = assignments.toReversed().map((assignment) => ({ assignment, isReady: false }));
  for (let entry = stack.pop(); entry !== undefined; entry = stack.pop()) {
    const { assignment, isReady } = entry;
    if (isReady && assignment.dependencies.every((dependency) => sorted.has(dependency)))
      sorted.add(assignment);
    if (visited.has(assignment)) continue;
    visited.add(assignment);
    stack.push({ assignment, isReady: true });
    for (const dependency of assignment.dependencies.toReversed())
      stack.push({ assignment: dependency, isReady: false });
  }
  return [...sorted, ...assignments.filter((assignment) => !sorted.has(assignment))];
}
