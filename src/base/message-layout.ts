/** A line up to this length is printed as it is. */
const shortLineMax = 100;
/** A longer clause is wrapped at its commas and colons. */
export const clauseLengthMax = 140;

/** After a colon, these words begin advice. Other words begin a cause, which belongs to what happened. */
const adviceWords =
  `add allow ask bring change check choose copy correct create declare delete deploy drain first free
  get give if install leave let make move name publish put raise remove rename repair replace restart restore run
  save see set start stop take to try unless upgrade use wait write`.split(/\s+/);
/** The colon of a short prefix such as "Error response from daemon:" ends no clause. That of a time or port begins none. */
const colon = /(?<=(?:[^:]|:(?=\d)){30}): /g;
const adviceColon = `${colon.source}(?=(?:${adviceWords.join("|")}|"+) )`;
const sentenceEnd = '(?<=[^.\\s]{2}[.?]) (?=[A-Z"])';
const clauseEnd = new RegExp(`; |${sentenceEnd}|${adviceColon}|(?<="), (?=or |then )`, "g");
const phraseEnd = /(?<=.{30}[,:]) /g;
const quotation = /"[^"]*"|`[^`]*`|(?<!\w)'[^']*'(?!\w)|\([^()]*\)/g;
const commandLine = /^ +skep /;
const finalCommand =
  /^(.*\b(?:[Rr]un|[Uu]se|with|then)):? (["`])((?:skep|sudo|docker|systemctl) (?:(?!\2).)+)\2\.?$/;
/** The rest of a message after such a line is the output of another program. */
const outputHeading = /^its last (log )?lines:$/;

/** Pure: breaks each long line of an error or warning into what happened, and the indented advice below it. */
export function layOutMessage(message: string): string {
  const lines = message.split("\n");
  const outputStart = lines.findIndex((line) => outputHeading.test(line)) + 1 || lines.length;
  return lines
    .flatMap((line, index) =>
      index < outputStart && line.length > shortLineMax ? layOutLine(line) : line,
    )
    .join("\n");
}

/** Pure: splits a line at semicolons, at the ends of sentences, and at a colon before advice or a long cause. */
export function clausesOf(line: string): string[] {
  return splitOutsideQuotes(line, clauseEnd).flatMap((clause) =>
    clause.length > clauseLengthMax ? splitOutsideQuotes(clause, colon) : clause,
  );
}

function layOutLine(line: string): string[] {
  if (commandLine.test(line)) return [line];
  const indent = " ".repeat(Math.max(0, line.search(/\S/)));
  return clausesOf(line.trimStart())
    .flatMap((clause) => {
      const [, lead, , command] = finalCommand.exec(clause) ?? [];
      return command === undefined ? wrap(clause) : [...wrap(`${lead}:`), `  ${command}`];
    })
    .map((text, index) => `${indent}${index === 0 ? "" : "  "}${text}`);
}

function wrap(clause: string): string[] {
  const lines: string[] = [];
  for (const phrase of splitOutsideQuotes(clause, phraseEnd)) {
    const last = lines.at(-1);
    const fits = last !== undefined && last.length + phrase.length < clauseLengthMax;
    lines.push(fits ? `${lines.pop()} ${phrase}` : phrase);
  }
  return lines;
}

// The separator sees each quotation or parenthesis as a run of double quotes.
function splitOutsideQuotes(text: string, separator: RegExp): string[] {
  const masked = text.replace(quotation, (quoted) => '"'.repeat(quoted.length));
  const parts: string[] = [];
  let start = 0;
  for (const { index, 0: found } of masked.matchAll(separator)) {
    parts.push(text.slice(start, index));
    start = index + found.length;
  }
  return [...parts, text.slice(start)];
}
