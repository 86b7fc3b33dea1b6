import { allValuesOf, type ValueChange, type ValueSources } from "./value-changes.ts";

/** A shorter value may occur in a text by chance, so it is replaced only where the project refers to its variable. */
const distinctLengthMin = 8;

/** The changed variables, with what the earlier release has recorded about their use. */
export interface KeptValues {
  readonly changes: readonly ValueChange[];
  /** Whether the project's files refer to the variable in the setting `key`, or anywhere if that is "". The name "" is any. */
  refersTo(name: string, key: string): boolean;
  /** Whether the compose files spell out this text right before a reference. */
  precedesReference(text: string): boolean;
  /** Whether a text that contains this value can only have it from that variable. */
  isDistinct(name: string, value: string): boolean;
}

/** A text of an earlier spec. */
export interface Setting {
  /** The name of its environment variable or label, or "". */
  readonly key: string;
  readonly text: string;
  /** The text at the same place in the running spec. */
  readonly running: string | undefined;
}

export function keptValuesOf(
  changes: readonly ValueChange[],
  earlier: ValueSources,
  today: ValueSources,
): KeptValues {
  const imported = [earlier, today].flatMap(({ imports }) => imports?.files ?? []);
  const texts = [...earlier.files, ...imported].map(({ text }) => text);
  const references = referencesIn(texts.join("\n"));
  const code = earlier.files.filter(({ kind, owner }) => kind === "compose" || owner === "git");
  const current = allValuesOf(today);
  const distinct = new Map<string, boolean>();
  return {
    changes,
    refersTo: (name, key) => references.has(`${key}=${name}`),
    precedesReference: (text) =>
      code.some((file) => file.kind === "compose" && file.text.includes(`${text}$`)),
    isDistinct(name, value) {
      const isDistinct =
        distinct.get(`${name}=${value}`) ??
        (value.length >= distinctLengthMin &&
          !code.some(({ text }) => text.includes(value)) &&
          !current.some(([other, text]) => other !== name && text === value));
      distinct.set(`${name}=${value}`, isDistinct);
      return isDistinct;
    },
  };
}

/** The setting's text with today's values, and the variables that it has changed for. */
export function keptText(setting: Setting, values: KeptValues): { text: string; names: string[] } {
  let { text } = setting;
  const names: string[] = [];
  for (const change of values.changes) {
    const next = withValue({ ...setting, text }, change, values);
    if (next !== text) names.push(change.name);
    text = next;
  }
  return { text, names };
}

/** Like `keptText`, for the data of a config. A file is never interpolated, so only an inline config can change. */
export function keptConfig(
  data: Buffer,
  running: Buffer | undefined,
  values: KeptValues,
): { text: string; names: string[] } {
  const text = data.toString();
  const changes = values.changes.filter(({ name, earlier }) => {
    const at = earlier ? text.indexOf(earlier) : -1;
    const before = text.slice(text.lastIndexOf("\n", at) + 1, at).trimStart();
    return at >= 0 && values.refersTo(name, "") && values.precedesReference(before);
  });
  return keptText({ key: "", text, running: running?.toString() }, { ...values, changes });
}

function withValue(
  { key, text, running }: Setting,
  { name, earlier, value }: ValueChange,
  { refersTo, isDistinct }: KeptValues,
): string {
  if (value === undefined) return text;
  if (key === name && (text === earlier || running === value)) return value;
  // The value is made of other variables, so only the running spec has it in full.
  if (key === name && running !== undefined && refersTo("", key)) return running;
  const isBound = key !== "" && refersTo(name, key);
  if (earlier && text.includes(earlier)) {
    const parts = text.split(earlier);
    const replaced = parts.join(value);
    // A value that extends the earlier one must not be put in twice.
    if (value.includes(earlier) && text.includes(value)) return text;
    if (isDistinct(name, earlier) || (isBound && parts.length === 2)) return replaced;
    if (replaced === running && (isBound || (key === "" && refersTo(name, "")))) return replaced;
  }
  const isWitness = running !== undefined && (isBound || isDistinct(name, value));
  return isWitness && differsOnlyIn(value, running, text) ? running : text;
}

// Whether `text` is `running` with something else in the place of `value`.
function differsOnlyIn(value: string, running: string, text: string): boolean {
  if (value === "") return false;
  for (let at = running.indexOf(value); at >= 0; at = running.indexOf(value, at + 1)) {
    const [before, after] = [running.slice(0, at), running.slice(at + value.length)];
    if (!text.startsWith(before)) return false;
    if (text.endsWith(after) && text.length >= before.length + after.length) return true;
  }
  return false;
}

// "KEY=NAME" and "KEY=" for each `KEY: …${NAME}` and `KEY=…$NAME`, and "=NAME" for each reference.
function referencesIn(files: string): Set<string> {
  const references = new Set<string>();
  // Flow style, as in JSON, has several settings on one line.
  for (const line of files.split(/\n|,\s*(?=["'])|(?<!\$)[{[]/)) {
    const [, key = ""] = /^[\s"'-]*(?:export )?([\w.-]{1,255})["']?\s?[:=]/.exec(line) ?? [];
    for (const [, name] of line.matchAll(/\$\{?(\w+)/g))
      references.add(`=${name}`).add(`${key}=${name}`).add(`${key}=`);
  }
  return references;
}
