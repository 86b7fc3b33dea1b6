import type { Variables } from "../../api/syntax/variables/substitute.ts";
import { nonEmptyText } from "../fields/decode.ts";
import { type ComposeSource, type Files, loadTree } from "../load/load.ts";
import { child } from "../load/tree.ts";
import { Problems } from "../problems.ts";

/** The key `services` at the start of a line, with the indented lines, comments and blank lines after it. */
const servicesSection = /^services:[ \t]*(?:#.*)?\r?\n(?:[ \t#].*\r?\n|\r?\n)*/gm;

/**
 * The key `name` of compose files. Errors in the files are ignored. Most commands need nothing else of the project, so
 * the services, which make up most of a file, are parsed only if the rest is not valid without them.
 */
export function readProjectName(
  sources: readonly ComposeSource[],
  folder: string,
  environment: Variables,
  files: Files,
): string | undefined {
  const read = (texts: readonly ComposeSource[]) => {
    const problems = new Problems();
    const tree = child(loadTree(texts, folder, environment, files, problems).tree, "name");
    return { name: tree && nonEmptyText(tree, "name", problems), problems };
  };
  const short = read(
    sources.map(({ file, text }) => ({
      file,
      text: text.replace(servicesSection, shortSectionOf),
    })),
  );
  return (short.problems.errors.length === 0 ? short : read(sources)).name;
}

// A block collection is invalid inside a flow collection, where indentation would not show the section's end. The
// section's anchors stay, with a value that is an error wherever it could affect the name.
function shortSectionOf(section: string): string {
  const anchors = section.match(/&[^\s,[\]{}]+/g) ?? [];
  const lines = anchors.map((anchor) => `      - ${anchor} ""\n`);
  return `services:\n  any:\n    x-anchors:\n${lines.join("")}`;
}
