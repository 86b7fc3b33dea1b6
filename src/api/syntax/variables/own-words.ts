import { messages } from "../../../gen/messages.ts";

/** The offsets of a part of a text. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** Marks where a template in `messages` inserts a text (scripts/generate-messages.mjs). */
const placeholder = "\t";
/** A longer line is not parsed, so all of it counts as inserted. */
const lineLengthMax = 4_000;
/** The rest of a message after such a line is the output of another program. */
const outputHeading = /^ *its last (log )?lines:$/;
/** Text in double quotes is inserted, unless it is one of Skep's commands or the template has the opening quote. */
const quotation = /"(?:\\.|[^"\\])*("|$)/g;
/** The start of a path in a compose file, such as `services.web.env_file`. Variables are not expanded in these keys. */
const serviceKey = /(?<=^|\s)services\.[\w-]+\.[\w-]+/g;

/** Whether any of Skep's messages contains the text. */
export function isInMessages(text: string): boolean {
  return messages().includes(text);
}

/**
 * Parses a message with Skep's templates, and returns the parts that they contribute. Everything else was inserted, or
 * is of unknown origin. The message may come from another process.
 */
export function ownWordsIn(message: string): Span[] {
  const spans: Span[] = [];
  let offset = 0;
  for (const line of message.split("\n")) {
    if (line.length <= lineLengthMax) spans.push(...shifted(ownWordsInLine(line), offset));
    if (outputHeading.test(line)) break;
    offset += line.length + 1;
  }
  return spans;
}

function ownWordsInLine(line: string): Span[] {
  const templates = messages()
    .split("\n")
    // Most templates fail this test, which is much faster than splitting them.
    .filter((template) => line.includes(/[^\t]{1,16}/.exec(template)?.[0] ?? ""))
    .map((template) => template.split(placeholder))
    .filter((parts) => parts.every((part) => line.includes(part)) && hasSeveralWords(parts))
    .sort((a, b) => b.join("").length - a.join("").length);
  const quoted = [...line.matchAll(quotation)].filter(([text]) => !text.startsWith('"skep '));
  const isQuoted = ({ start, end }: Span) =>
    quoted.some(({ index, 0: text }) => start > index && end <= index + text.length);
  const keys = [...line.matchAll(serviceKey)].map(({ index, 0: key }) => ({
    start: index,
    end: index + key.length,
  }));
  return [...parse(line, templates), ...keys].filter((span) => !isQuoted(span));
}

// The longest template that matches is applied first. Messages are nested, so the texts that it leaves are parsed too.
function parse(text: string, templates: readonly (readonly string[])[]): Span[] {
  for (const [index, parts] of templates.entries()) {
    const spans = match(text, parts);
    if (spans === undefined) continue;
    const starts = [0, ...spans.map(({ end }) => end)];
    const nested = starts.flatMap((start, gap) =>
      shifted(parse(text.slice(start, spans[gap]?.start), templates.slice(index)), start),
    );
    return [...spans, ...nested];
  }
  return [...text.matchAll(/(?<=^[ +~-]*|[:;,] )\w.*?(?=[:;,] |[.:]?$)/g)].flatMap(
    ({ index, 0: clause }) => shifted(ownWordOfClause(clause), index),
  );
}

// Finds the literal parts in order. A template begins and ends between words. A part that is only a space is left
// out, because it may stand between the kind and the name of an object, which are parsed together.
function match(text: string, parts: readonly string[]): Span[] | undefined {
  const spans: Span[] = [];
  let end = 0;
  for (const [index, part] of parts.entries()) {
    const fits = (start: number) =>
      (index > 0 || !/^\w/.test(part) || /^[\s(["`]?$/.test(text.charAt(start - 1))) &&
      (index < parts.length - 1 ||
        !/\w$/.test(part) ||
        /^[.,:;?)\]"`]*(\s|$)/.test(text.slice(start + part.length)));
    let start = text.indexOf(part, end);
    while (start >= 0 && !fits(start)) start = text.indexOf(part, start + 1);
    if (start < 0) return undefined;
    end = start + part.length;
    if (part.trim() !== "") spans.push({ start, end });
  }
  return spans;
}

// A template with one word, such as "service NAME" or "3 services", must match a whole clause. "service exists" can be
// read in two ways, so neither word counts.
function ownWordOfClause(clause: string): Span[] {
  const [first = "", ...rest] = clause.split(" ");
  const isTemplate = (...words: string[]) => messages().includes(`\n${words.join(" ")}\n`);
  if (rest.length === 0) return [];
  if (isTemplate(placeholder, ...rest))
    return /^\d+$/.test(first) ? [{ start: first.length, end: clause.length }] : [];
  return isTemplate(first, ...rest.map(() => placeholder))
    ? [{ start: 0, end: first.length + 1 }]
    : [];
}

function hasSeveralWords(parts: readonly string[]): boolean {
  return /[a-z].*[ ._-].*[a-z]/i.test(parts.join(""));
}

function shifted(spans: readonly Span[], offset: number): Span[] {
  return spans.map(({ start, end }) => ({ start: start + offset, end: end + offset }));
}
