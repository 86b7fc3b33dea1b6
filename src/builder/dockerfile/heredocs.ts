import { refusal } from "./refusals.ts";
import { splitWords, unquote } from "./words.ts";

/** A here-document: the lines after an instruction with `<<NAME`, up to the line NAME. */
export interface Heredoc {
  /** The word of the instruction that announces it, as `wordsWithMarkers` gives it. */
  readonly marker: string;
  readonly name: string;
  /** Its lines as they are written, each with its end. */
  readonly written: string;
  /** The same, without the leading tabs that `<<-` removes. */
  readonly content: string;
  /** Quotes around the name keep the variables of the content as they are. */
  readonly isQuoted: boolean;
}

/** The lines of a Dockerfile, which are read from the first to the last. */
export class Lines {
  readonly #lines: readonly string[];
  #lastPlaces: ReadonlyMap<string, number> | undefined;
  /** How many have been taken, which is also the number of the last one. */
  count = 0;

  constructor(lines: readonly string[]) {
    this.#lines = lines;
  }

  take(): string | undefined {
    return this.#lines[this.count++];
  }

  /** The next line that is neither empty nor a comment. The lines before it are dropped. */
  peekCode(): string | undefined {
    while (/^\s*(#|$)/.test(this.#lines[this.count] ?? "end")) this.count += 1;
    return this.#lines[this.count];
  }

  hasAhead(line: string): boolean {
    this.#lastPlaces ??= new Map(this.#lines.map((text, index) => [text, index]));
    return (this.#lastPlaces.get(line) ?? -1) >= this.count;
  }
}

/** The words of the operands, in which `<< NAME` counts as one. */
export function wordsWithMarkers(words: readonly string[]): string[] {
  const joined: string[] = [];
  for (const word of words) {
    joined.push(/^\d*<<-?$/.test(joined.at(-1) ?? "") ? `${joined.pop()} ${word}` : word);
  }
  return joined;
}

/** Takes the here-documents that the operands announce from the lines. Throws INVALID_ARGUMENT. */
export function takeHeredocs(operands: string, lines: Lines): Heredoc[] {
  if (!operands.includes("<<")) return [];
  return wordsWithMarkers(splitWords(operands)).flatMap((marker) => {
    const [, dash, word] = /^\d*<<(-?)([^<]+)$/.exec(marker) ?? [];
    if (word === undefined) return [];
    const name = unquote(word.trim());
    // Without a line that ends it, an unusual marker is something else, such as the shift in `$((1 << 4))`.
    if (dash === "" && !/^["']?[\w.-]+["']?$/.test(word) && !lines.hasAhead(name)) return [];
    let written = "";
    let content = "";
    for (let line = lines.take(); line !== undefined; line = lines.take()) {
      const bare = dash === "" ? line : line.replace(/^\t+/, "");
      if (bare === name) return { marker, name, written, content, isQuoted: /["']/.test(word) };
      written += `${line}\n`;
      content += `${bare}\n`;
    }
    throw refusal(`unterminated heredoc ${name.slice(0, 80)}`);
  });
}

/** A text followed by its here-documents, as a Dockerfile or a shell reads them. */
export function withHeredocs(text: string, heredocs: readonly Heredoc[]): string {
  return [text, ...heredocs.map(({ written, name }) => written + name)].join("\n");
}
