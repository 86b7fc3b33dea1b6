import { hiddenValue } from "../diff-values.ts";

/** Returns a text without certain values. */
export type Mask = (text: string) => string;

/** Shorter values, such as "1" and "on", stand in too many texts by chance. */
const lengthMin = 4;
/** A shorter value is hidden only where it is a word of its own. */
const insideWordLengthMin = 8;

/** Pure: hides the values, also where a text has them quoted, in lower case, or split into lines or fields. */
export function maskOf(values: Iterable<string>): Mask {
  const forms = [...new Set([...values].flatMap(formsOf))]
    .filter((form) => form.length >= lengthMin && !hiddenValue.includes(form))
    .sort((a, b) => b.length - a.length);
  return (text) => forms.reduce(without, text);
}

/** Pure: masks all strings in a value of JSON, but not its keys. */
export function maskJson<T>(value: T, mask: Mask): T {
  return JSON.parse(JSON.stringify(value), (_, one) => (typeof one === "string" ? mask(one) : one));
}

function formsOf(value: string): string[] {
  // A command is split at blanks, and a port or mount at colons. Plain words among the parts say nothing.
  const parts = [...value.split(/\r?\n/), ...value.split(/[\s:@,'"]+/)]
    .map((part) => part.trim())
    .filter((part) => part.length >= insideWordLengthMin && !/^[a-z]{0,11}$/.test(part));
  return [value.trim(), ...parts].flatMap((form) => [
    form,
    form.toLowerCase(),
    JSON.stringify(form).slice(1, -1),
    form.replaceAll("'", "''"),
    form.replace(/\{{2,}/g, '{{"$&"}}'),
  ]);
}

function without(text: string, form: string): string {
  if (form.length >= insideWordLengthMin) return text.replaceAll(form, hiddenValue);
  return text.replaceAll(form, (_, at: number) =>
    /[a-z\d]/i.test(text.charAt(at - 1) + text.charAt(at + form.length)) ? form : hiddenValue,
  );
}
