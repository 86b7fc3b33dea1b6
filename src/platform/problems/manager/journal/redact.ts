import { type Masks, masksOf } from "../../../../api/syntax/variables/mask.ts";
import type { WatchMessage } from "../../../../gen/skep/WatchMessage.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { listHidden, stackMasks } from "../../../variables/manager/hidden.ts";
import type { Entry } from "../../model/entry.ts";

/** Longer strings and arrays are truncated. */
const textLengthMax = 600;
const itemsMax = 200;
/**
 * The mask for each field that can quote a spec. Elsewhere, matching a variable's value (say "failure") is coincidence.
 */
const maskOfField = new Map<string, keyof Masks>([
  ...["error", "message", "cause", "text", "reason"].map((key) => [key, "message"] as const),
  ...["image", "changes", "program", "path"].map((key) => [key, "data"] as const),
]);

/**
 * Returns lazily built masks that hide the values of a stack's variables. Without a stack, all stacks' values are
 * hidden.
 */
export function masksByStack(view: StoreView): (stack: string | undefined) => Masks {
  const cache = new Map<string, Masks>();
  const create = (stack: string) =>
    stack
      ? stackMasks(view, stack)
      : masksOf(listHidden(view).stacks.flatMap((values) => values.values));
  const cached = (stack: string) => {
    const masks = cache.get(stack) ?? create(stack);
    cache.set(stack, masks);
    return masks;
  };
  return (stack = "") => ({
    data: (text) => cached(stack).data(text),
    message: (text) => cached(stack).message(text),
  });
}

/** Masks variable values in the entry and limits its size. */
export function redactEntry(entry: Entry, masks: Masks): Entry {
  const redact = (value: unknown, kind?: keyof Masks): unknown => {
    if (typeof value === "string") return truncate(kind ? masks[kind](value) : value);
    if (Array.isArray(value)) return value.slice(0, itemsMax).map((item) => redact(item, kind));
    if (typeof value !== "object" || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, redact(item, maskOfField.get(key))]),
    );
  };
  return redact(entry) as Entry;
}

/**
 * Masks variable values in the event. This cannot wait until it is read, when the stack and its variables may be gone.
 */
export function redactEvent(message: WatchMessage, masks: Masks): WatchMessage {
  const redact = (key: string, value: string) => {
    if (key.startsWith("image")) return masks.data(value);
    return /^(cause|autoscale)/.test(key) ? masks.message(value) : value;
  };
  const attributes = Object.entries(message.attributes).map(([key, value]) => [
    key,
    redact(key, value),
  ]);
  return { ...message, attributes: Object.fromEntries(attributes) };
}

function truncate(text: string): string {
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax - 1)}…` : text;
}
