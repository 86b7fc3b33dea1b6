import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { type Masks, masksOf } from "../../../api/syntax/variables/mask.ts";
import { field } from "../../../base/json-field.ts";
import type { HiddenValues } from "../../../gen/skep/HiddenValues.ts";
import { redactText } from "./redact-text.ts";

export interface Viewer {
  /** Whether the caller may see the values of a stack. It is undefined for data that names none. */
  readonly isShown: (stack: string | undefined) => boolean;
  /** The stack that the whole response is about, if that is known. */
  readonly stack?: string | undefined;
  /** The values to mask in names and messages. A worker does not know them. */
  readonly known: readonly HiddenValues[] | undefined;
}

/** Redacts each object in a response, unless it belongs to a stack whose values the caller may see. */
export function redactJson(json: unknown, { isShown, stack: outerStack, known }: Viewer): unknown {
  const masksByStack = new Map<string | undefined, Masks>();
  const masksFor = (stack: string | undefined): Masks | undefined => {
    if (known === undefined) return undefined;
    const isRelevant = (values: HiddenValues) =>
      stack ? values.stack === stack : !isShown(values.stack);
    const masks = masksByStack.get(stack) ?? createMasks(known.filter(isRelevant));
    masksByStack.set(stack, masks);
    return masks;
  };
  const visit = (value: unknown, path: readonly string[], inherited?: string): unknown => {
    if (Array.isArray(value)) return value.map((item) => visit(item, path, inherited));
    if (typeof value === "string")
      return isShown(inherited) ? value : redactText(value, path, masksFor(inherited));
    if (typeof value !== "object" || value === null) return value;
    // Deeper objects may be maps, whose keys users choose.
    const stack = inherited ?? (path.length <= 2 ? stackOf(value, path) : undefined);
    if (stack !== undefined && isShown(stack)) return value;
    const entries = Object.entries(value)
      // A release's compose text has values in any place, and its specs show the same settings.
      .filter(([key]) => key !== "Compose" || path.length > 0 || isShown(stack))
      .map(([key, child]) => [key, visit(child, [...path, ruleKeyOf(value, key)], stack)]);
    return Object.fromEntries(entries);
  };
  return visit(json, [], outerStack);
}

/** Hides the commands in the response of `top`, which are in its last column. */
export function redactProcesses(json: unknown): unknown {
  const { Titles, Processes } = json as { Titles: string[]; Processes: string[][] };
  return {
    Titles,
    Processes: Processes.map((row) =>
      row.map((cell, column) => (column < Titles.length - 1 ? cell : hiddenValue)),
    ),
  };
}

function createMasks(stacks: readonly HiddenValues[]): Masks {
  const values = stacks.flatMap((stack) => stack.values);
  const { message } = masksOf([...values, ...stacks.flatMap(({ specValues }) => specValues)]);
  return { data: masksOf(values).data, message };
}

// Some keys mean different things in different objects, and are renamed for `redactText`.
function ruleKeyOf(parent: object, key: string): string {
  if (key === "Path" && "Args" in parent) return "Command";
  // A journal entry about neither a fault nor a problem quotes no error.
  const isChange = field(parent, "IsFault") === false && field(parent, "Kind") !== "problem";
  if (key === "Text" && isChange) return "ChangeText";
  // The attributes of a node's own events include the labels of their container or image.
  return key === "Actor" && field(parent, "scope") === "local" ? "LocalActor" : key;
}

/** The stack of an API object, from its `Stack` field or its labels. */
function stackOf(item: object, path: readonly string[]): string | undefined {
  if (/^(Labels|Options|Attributes)$/.test(path.at(-1) ?? "")) return undefined;
  const spec = field(item, "Spec");
  const labelMaps = [item, spec, field(spec, "ContainerSpec"), field(item, "Config")]
    .map((object) => field(object, "Labels"))
    .concat(field(field(item, "Actor"), "Attributes"));
  return [field(item, "Stack"), ...labelMaps.map((labels) => field(labels, stackLabel))].find(
    (stack) => typeof stack === "string",
  );
}
