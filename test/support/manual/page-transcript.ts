// Reads the commands of a page, with the output that it shows for them.

/** A command in a block of the kind `console`. */
export interface ShownCommand {
  /** What stands before the `$` of the prompt. */
  readonly machine: string;
  readonly command: string;
  readonly output: readonly string[];
}

/** What a page shows under one heading. */
export interface Transcript {
  readonly commands: readonly ShownCommand[];
  /** The lines of each block of the kind `text`. */
  readonly texts: readonly (readonly string[])[];
}

/** Pure: the sections that have commands, by their headings. A command goes on after a line that ends with `\`. */
export function transcriptsOf(page: string): Map<string, Transcript> {
  const sections = page.split(/^## /m).map((section) => {
    const commands = blocksOf(section, "console").flatMap(commandsOf);
    const texts = blocksOf(section, "text").map(linesOf);
    return [linesOf(section)[0] ?? "", { commands, texts }] as const;
  });
  return new Map(sections.filter(([, { commands }]) => commands.length > 0));
}

/** Pure: the shown lines that the output lacks. Their order and the width of blanks do not count, and `…` is any text. */
export function missingLines(shown: readonly string[], output: string): string[] {
  const plain = (line: string) => line.trim().replace(/\s+/g, " ");
  const lines = linesOf(output).map(plain);
  return shown.filter((line) => {
    const parts = plain(line)
      .split(/ ?… ?/)
      .map((part) => RegExp.escape(part));
    const pattern = new RegExp(`^${parts.join(".*")}$`);
    return !lines.some((candidate) => pattern.test(candidate));
  });
}

/** Pure: the contents of a text's code blocks of one kind. */
export function blocksOf(text: string, kind: string): string[] {
  const blocks = [...text.matchAll(/^```(\w*)\n(.*?)^```$/gms)];
  return blocks.flatMap(([, found, block = ""]) => (found === kind ? [block] : []));
}

function commandsOf(block: string): ShownCommand[] {
  return block.split(/^(?=\w*\$ )/m).map((part) => {
    const [, machine = "", command, rest = ""] =
      /^(\w*)\$ ((?:\\\n|.)+)\n([\s\S]*)/.exec(part) ?? [];
    if (command === undefined) throw new Error(`this block begins without a prompt:\n${block}`);
    return { machine, command, output: linesOf(rest) };
  });
}

function linesOf(text: string): string[] {
  return text.split("\n").filter((line) => line !== "");
}
