import { hiddenValue } from "../diff-values.ts";
import { isInMessages, ownWordsIn, type Span } from "./own-words.ts";

/** Replaces sensitive values in a text with a placeholder. */
export type Mask = (text: string) => string;

/** The two ways to mask a set of values. */
export interface Masks {
  /** For data, such as a field of a spec or a program's output. Searches the whole text. */
  readonly data: Mask;
  /** For Skep's messages. Searches only the texts that were inserted into them. */
  readonly message: Mask;
}

/** Shorter values, such as "1" and "on", are not masked, because they match too much unrelated text. */
const lengthMin = 4;
/** Shorter values are masked only as whole words. */
const insideWordLengthMin = 8;

/** Creates the mask for data that may contain the values. */
export function maskOf(values: Iterable<string>): Mask {
  return masksOf(values).data;
}

/** Creates the masks for the values. They also match them quoted, in lower case, or split into lines or fields. */
export function masksOf(values: Iterable<string>): Masks {
  // Longest first, so that a value is masked before its fragments. Skip forms that would match in the placeholder.
  const forms = [...new Set([...values].flatMap(formsOf))]
    .filter((form) => form.length >= lengthMin && !hiddenValue.includes(form))
    .sort((a, b) => b.length - a.length);
  return {
    data: (text) => forms.reduce((masked, form) => maskForm(masked, form, []), text),
    message: (text) => forms.reduce(maskInserted, text),
  };
}

/** Masks all string values in a JSON value. Keys are not masked. */
export function maskJson<T>(value: T, mask: Mask): T {
  return JSON.parse(JSON.stringify(value), (_, item) =>
    typeof item === "string" ? mask(item) : item,
  );
}

function formsOf(value: string): string[] {
  // Mask fragments too, because commands are split at spaces, and ports and mounts at colons. Plain words reveal
  // nothing.
  const parts = [/\r?\n/, ":", /[\s:@,'"]+/]
    .flatMap((separator) => value.split(separator))
    .map((part) => part.trim())
    .filter((part) => part.length >= insideWordLengthMin && !/^[a-z]{0,11}$/.test(part));
  return [value.trim(), ...parts].flatMap((form) => [
    form,
    form.toLowerCase(),
    JSON.stringify(form).slice(1, -1), // escaped for JSON
    form.replaceAll("'", "''"), // escaped for single-quoted YAML
    form.replace(/\{{2,}/g, '{{"$&"}}'), // escaped for a Go template
    form.length < lengthMin ? form : `CAP_${form.toUpperCase()}`, // normalized as a capability
  ]);
}

// A form that no template contains, such as any real password, is masked everywhere without parsing the message.
function maskInserted(message: string, form: string): string {
  if (!message.includes(form)) return message;
  return maskForm(message, form, isInMessages(form) ? ownWordsIn(message) : []);
}

function maskForm(text: string, form: string, ownWords: readonly Span[]): string {
  return text.replaceAll(form, (_, offset: number) => {
    const neighbours = text.charAt(offset - 1) + text.charAt(offset + form.length);
    const isInsideWord = form.length < insideWordLengthMin && /[a-z\d]/i.test(neighbours);
    // A value that equals a whole template may have been inserted.
    const isOwn = ownWords.some(
      ({ start, end }) =>
        start <= offset && offset + form.length <= end && end - start > form.length,
    );
    return isInsideWord || isOwn ? form : hiddenValue;
  });
}
