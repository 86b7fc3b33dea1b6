import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { memoize } from "../../../base/memoize.ts";
import { messages } from "../../../gen/messages.ts";

/** Every word of Skep's messages. Most daemons never need them. */
const vocabularyOf = memoize(
  (catalog: typeof messages) =>
    new Set(
      catalog()
        .toLowerCase()
        .match(/[a-z]+(?:['-][a-z]+)*/g),
    ),
);
/** The words after which a message names an object. */
const namingWord =
  /^(service|job|task|stack|node|manager|worker|on|volume|network|image|secret|config|site|route|backup|container)s?$/i;
const objectName = /^\w[\w./-]*(:\w[\w.-]*)?(@(sha256:)?[\da-f]+)?$/;
/** A count, a size, a duration, a port, an IPv4 address or a time. */
const quantity =
  /^(-?(\d{1,5}(\.\d{1,3})?([mµn]?s|[mhd%]|[kKMGT]i?B|B|\/\d+|\/tcp|\/udp)?)|(\d+[hms]){2,3}|(\d+\.){3}\d+([:/]\d+)?|\d{4}-\d\d-\d\d(T[\d:.]+Z)?|\d\d(:\d\d){1,2})$/;
/** Messages put a user's input in double quotes, and also the commands that they advise. */
const quotation = /"(?:\\.|[^"\\])*"/g;
const token = /(?<=[a-z] )(["`])(?:(?:skep|docker) [^"`]*|systemctl restart skepd)\1\S*|\S+/g;
const clauseEnd = /((?<!^)[:;] |\n)/;
/** After hidden text, a shorter clause may be a part of that text. */
const resumingWordsMin = 3;

/** Hides the quoted texts of a message, except for the commands that it advises. */
export function withoutQuotations(message: string): string {
  return message.replace(quotation, (quoted, offset: number) => {
    const isAdvice =
      /^"(skep |docker |systemctl restart skepd"$)/.test(quoted) &&
      !message.endsWith("exec: ", offset);
    return isAdvice ? quoted : `"${hiddenValue}"`;
  });
}

/**
 * Reduces an error to Skep's own words, quantities and the names of objects. The runtime and the kernel repeat parts of
 * a spec in any form, and the journal outlasts the spec, so each clause is cut off at its first other word.
 */
export function withoutForeignText(error: string): string {
  const parts = error.split(clauseEnd);
  let [shown, previous, isCut] = ["", "", false];
  for (let index = 0; index < parts.length; index += 2) {
    const [separator = "", clause = ""] = [parts[index - 1], parts[index]];
    const tokens = [...clause.matchAll(token)];
    const words = tokens.map(([text]) => text.replace(/^[("'[]+|[)"'\],.:]+$/g, ""));
    const foreign = tokens.find((_, at) => !isHarmless(words[at] ?? "", words[at - 1] ?? previous));
    const isResuming = foreign === undefined && clause.split(" ").length >= resumingWordsMin;
    if (isCut && !isResuming) continue;
    shown += separator + (foreign ? clause.slice(0, foreign.index) + hiddenValue : clause);
    isCut = foreign !== undefined;
    // Docker's "No such image: NAME" is the only message with a name after a colon.
    previous = clause.endsWith("such image") ? "image" : "";
  }
  return shown;
}

/** Like `withoutForeignText`, for a message whose headline is Skep's own, and may be followed by an error. */
export function withoutForeignCause(message: string): string {
  return message.replace(
    /(: |\n)(.*)/s,
    (_, separator: string, cause: string) => separator + withoutForeignText(cause),
  );
}

function isHarmless(word: string, previous: string): boolean {
  const plain = word.replace(/^[A-Z]+$|^[A-Z]/, (capitals) => capitals.toLowerCase());
  const vocabulary = vocabularyOf(messages);
  if (word === "" || vocabulary.has(plain) || vocabulary.has(plain.replace(/s$/, ""))) return true;
  if (quantity.test(word) || /^`?(skep |docker |systemctl restart skepd$)/.test(word)) return true;
  return namingWord.test(previous) && objectName.test(word);
}
