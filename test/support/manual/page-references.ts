import { posix } from "node:path";

/** What pages can refer to. */
export interface Repository {
  /** All files and folders, from the repository's root. */
  readonly paths: readonly string[];
  /** The text of each Markdown file, by its path. */
  readonly pages: ReadonlyMap<string, string>;
  /** Commands such as "make test" and "npm run check". */
  readonly commands: ReadonlySet<string>;
}

/** Pure: the links, anchors, paths, commands and decisions that a page names, but that do not exist. */
export function brokenReferences(page: string, repository: Repository): string[] {
  const text = repository.pages.get(page) ?? "";
  const code = matches(text, fence).concat(matches(text.replace(fence, ""), /`([^`]+)`/g));
  const prose = text.replace(fence, "").replace(/`[^`]+`/g, "");
  // The pages call a clone of the repository "skep".
  const words = code.flatMap((span) => span.replaceAll("node skep/", "node ").split(/[\s,;()]+/));
  const decisions = matches(prose, /\bdecisions?\s+(\d{4})\b/gi);
  const commands = code.flatMap((span) =>
    matches(span, /^(make [a-z][\w-]*|npm run [a-z][\w:-]*)/gm),
  );
  return [
    ...matches(prose, /\]\(([^)\s]+)\)/g).filter((link) => !isLinkGood(link, page, repository)),
    ...words.filter((word) => isMissingPath(word, page, repository.paths)),
    ...commands.filter((command) => !repository.commands.has(command)),
    ...decisions
      .filter((number) => !repository.paths.some((path) => path.includes(`decisions/${number}-`)))
      .map((number) => `decision ${number}`),
  ];
}

const fence = /^ *```.*\n([\s\S]*?)^ *```/gm;
const generatedPath = /^((.*\/)?dist|src\/gen|gen)(\/|$)/;
const sourceFile = /\w\.(tsx?|mjs|cjs|proto|md)$/;

function isLinkGood(link: string, page: string, { paths, pages }: Repository): boolean {
  if (/^[a-z]+:/.test(link)) return true;
  const [file = "", anchor] = link.split("#");
  const target = file === "" ? page : posix.join(posix.dirname(page), file).replace(/\/$/, "");
  if (anchor === undefined) return paths.includes(target);
  const headings = matches((pages.get(target) ?? "").replace(fence, ""), /^#+ (.*)$/gm);
  return headings.map(anchorOf).includes(anchor);
}

// GitHub's rule.
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

// Pages shorten paths, as in `rest/wire` or `wire.ts`, so a path exists if a real one ends with it.
function isMissingPath(word: string, page: string, paths: readonly string[]): boolean {
  // A word in capitals stands for something else, as in `test/released/VERSION`.
  const named = word.replace(/\/[A-Z]+(\/.*)?$/, "").replace(/^dist\/(.*)\.js$/, "$1.ts");
  if (!/^[\w.*][\w./*-]*$/.test(named) || generatedPath.test(named)) return false;
  const folder = posix.dirname(page);
  const isReadme = page.startsWith("src/");
  const [first = "", second] = named.split("/");
  const isRooted = paths.includes(first) && !first.startsWith(".") && second !== undefined;
  const isInSource = paths.includes(`src/${first}`) && Boolean(second);
  // READMEs also name folders of the daemon's data in this way.
  const isOwnFolder = isReadme && /^(?!tmp\/)\w.*\/$/.test(named);
  if (!(sourceFile.test(named) || isRooted || isInSource || isOwnFolder)) return false;
  const path = (named.startsWith("../") ? posix.join(folder, named) : named).replace(/\/$/, "");
  const ending = new RegExp(`(^|/)${path.replaceAll(".", "\\.").replaceAll("*", "[^/]*")}$`);
  // In a folder's README, a name alone is that of a file in or below the folder.
  const within = isReadme && second === undefined && !named.includes(".test.") ? `${folder}/` : "";
  return !paths.some(
    (real) => ending.test(real) && (real.startsWith(within) || real.endsWith(".proto")),
  );
}

function matches(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), (match) => match[1] ?? "");
}
