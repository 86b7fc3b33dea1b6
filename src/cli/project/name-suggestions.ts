import type { Command } from "commander";
import { isClusterError } from "../../base/errors.ts";
import { hasStatus, isNotFound } from "../../client/routes/api-error.ts";
import { similarNames } from "../../client/text/similar-names.ts";
import {
  type ObjectKind,
  objectNames,
  suggestionLine,
} from "../../operations/stacks/object-names.ts";
import { serviceNameOf } from "../../project/names.ts";
import type { OpenSession, Session } from "../session.ts";
import { type ProjectFlags, projectStack } from "./open-project.ts";
import { serviceStacks } from "./short-names.ts";

/** A name on the command line, with the kinds of object that it may refer to. */
export interface TypedName {
  readonly name: string;
  readonly kinds: readonly ObjectKind[];
}

/** Appends "Did you mean" suggestions to an error about a name in the command's arguments or flags. */
export async function addSuggestions(
  error: unknown,
  command: Command,
  open: OpenSession,
): Promise<void> {
  if (!(error instanceof Error)) return;
  const isMissing = hasCause(error, (e) => isNotFound(e) || isClusterError(e, "NOT_FOUND"));
  // A deployer who mistypes a stack is told that the right for it is missing.
  if (!isMissing && !hasCause(error, (cause) => hasStatus(cause, 403))) return;
  const names = typedNames(command).flatMap(({ name, kinds }) =>
    error.message.includes(name)
      ? { name, kinds: kinds.filter((kind) => isMissing || kind === "stack") }
      : [],
  );
  if (names.length > 0) error.message += await suggestNames(open(), names, command.opts());
}

/** Suggestions to append to a message about unknown names, or "". Covers only objects that the user may see. */
export async function suggestNames(
  session: Session,
  names: readonly TypedName[],
  flags: ProjectFlags = {},
): Promise<string> {
  const stack = await projectStack(flags).catch(() => undefined);
  const matchers = new Map<ObjectKind, Matcher>();
  for (const kind of new Set(names.flatMap(({ kinds }) => kinds))) {
    // A failure here must not replace the error that the user needs to see.
    matchers.set(kind, await readMatcher(session, kind, stack).catch((): Matcher => () => []));
  }
  const lines = names.map(({ name, kinds }) => {
    const matches = kinds.map((kind) => ({ kind, similar: matchers.get(kind)?.(name) }));
    if (matches.some(({ similar }) => similar === undefined)) return "";
    const best = matches.find(({ similar }) => similar?.length);
    return best ? suggestionLine(best.kind, best.similar ?? []) : "";
  });
  // Short names are resolved within the stack of -p, so no other suggestion works until that is corrected.
  const ofProject = lines[names.findIndex(({ name }) => name === flags.projectName)];
  return ofProject || [...new Set(lines)].join("");
}

/** The kinds of object that an argument takes, according to its name or else its description. */
function argumentKinds(name: string, description = ""): ObjectKind[] {
  const kindsIn = (text: string) =>
    text
      .replaceAll("container", "service")
      .split(/\W+/)
      .filter((word): word is ObjectKind => Object.hasOwn(objectNames, word));
  const named = kindsIn(name);
  const described = kindsIn(description.toLowerCase().replace(/s\b/g, ""));
  return [...new Set(named.length > 0 ? named : described)];
}

function typedNames(command: Command): TypedName[] {
  const inArguments = command.registeredArguments.map((argument, index) => ({
    value: command.processedArgs[index],
    kinds: argumentKinds(argument.name(), argument.description),
  }));
  const inFlags = command.options.map((option) => ({
    value: command.getOptionValue(option.attributeName()),
    kinds: argumentKinds(/<(\w+)>/.exec(option.flags)?.[1] ?? ""),
  }));
  return [...inArguments, ...inFlags].flatMap(({ value, kinds }) =>
    [value].flat().flatMap((word: unknown) => {
      if (typeof word !== "string" || kinds.length === 0) return [];
      // Strip the slot, replica count or path from words such as "web.2", "web=3" and "data:/etc".
      const name = word.replace(kinds.includes("service") ? /\.\d+$|=.*/ : /[=:].*/, "");
      return name === "" ? [] : { name, kinds };
    }),
  );
}

/** Returns the names that are similar to `name`, or undefined if it exists. */
type Matcher = (name: string) => string[] | undefined;

async function readMatcher(session: Session, kind: ObjectKind, stack?: string): Promise<Matcher> {
  if (kind !== "service") {
    const existing = await objectNames[kind](session);
    return (name) => (existing.includes(name) ? undefined : similarNames(name, existing));
  }
  const stacks = await serviceStacks(session);
  const all = [...stacks.keys()];
  const projectServices = all.filter((service) => stacks.get(service) === stack);
  return (name) => {
    if (stacks.has(name) || (stack && stacks.has(serviceNameOf(stack, name)))) return undefined;
    const inProject = similarNames(name, projectServices);
    return inProject.length > 0 ? inProject : similarNames(name, all);
  };
}

function hasCause(error: unknown, matches: (cause: unknown) => boolean): boolean {
  if (!(error instanceof Error)) return false;
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [error.cause];
  return matches(error) || causes.some((cause) => hasCause(cause, matches));
}
