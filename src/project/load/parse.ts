import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type ParsedNode,
  parseAllDocuments,
  visit,
} from "yaml";
import { memoize } from "../../base/memoize.ts";
import type { Problems, SourceLocation } from "../problems.ts";
import { type Entry, type MapTree, type MergeTag, scalar, type Tree } from "./tree.ts";

/** The maximum number of values after resolving aliases, which can grow exponentially ("billion laughs"). */
const valuesMax = 100_000;
/** The maximum size of all keys and values after resolving aliases. */
const textMebibytesMax = 32;
const depthMax = 100;
const documentsMax = 100;
/** No-break spaces look like blanks, and are common in text copied from web pages. */
const noBreakSpaceHint = " (the line contains a no-break space; replace it by an ordinary one)";
const tabHint = " (a line is indented with a tab; YAML requires spaces)";

export interface SourceText {
  /** The path, or "-" for standard input. */
  readonly file: string;
  readonly text: string;
}

/** A command may read a project several times, with other variables. This is the most expensive step. */
const syntaxOf = memoize(({ text }: SourceText) => {
  const lines = new LineCounter();
  return { documents: documentsOf(text, lines), lines };
});

/**
 * Parses each document of a YAML file into a tree with source locations, and resolves aliases and merge keys (`<<`). If
 * the file is not valid YAML or not a map, reports the problems and returns no trees. Only `skep deploy` accepts
 * several documents, as Compose does.
 */
export function parseFile(source: SourceText, problems: Problems): MapTree[] {
  const { file, text } = source;
  const { documents, lines } = syntaxOf(source);
  const builder = new TreeBuilder(file, lines, problems);
  // The parser sometimes catches the stack overflow itself and reports it as an error of the file.
  const isTooDeep = documents?.some(({ errors }) =>
    errors.some(({ message }) => /call stack/i.test(message)),
  );
  if (documents === undefined || isTooDeep === true) {
    problems.error(builder.start, `too large: more than ${depthMax} levels`);
    return [];
  }
  const nonEmpty = documents.filter(
    ({ contents }) => !isScalar(contents) || contents.value !== null,
  );
  const documentsAllowed = problems.isComposeMode ? documentsMax : 1;
  const firstSurplus = nonEmpty[documentsAllowed];
  for (const { message, pos } of documents.flatMap(({ errors }) => errors)) {
    const quote = /^Missing closing (["'])quote/.exec(message)?.[1];
    if (quote !== undefined) {
      const location = builder.locationAt(openingOf(quote, text.slice(0, pos[0])));
      problems.error(location, `not valid YAML: the ${quote} that begins here is not closed`);
      break; // The parser has taken what follows for a part of the string, so further errors mislead.
    }
    const location = builder.locationAt(pos[0]);
    problems.error(
      location,
      `not valid YAML: ${shortMessage(message)}${hintFor(lines, text, location)}`,
    );
  }
  const isValid = documents.every(({ errors }) => errors.length === 0);
  if (firstSurplus !== undefined && isValid) {
    problems.error(
      builder.locationAt(firstSurplus.range[0]),
      problems.isComposeMode
        ? `too large: more than ${documentsMax} YAML documents`
        : "a compose file must be a single YAML document; `skep deploy` takes several",
    );
  }
  if (documents.length === 0) problems.error(builder.start, "the file is empty");
  if (documents.length === 0 || firstSurplus !== undefined || !isValid) return [];
  const trees = nonEmpty.map((document) => builder.build(document));
  if (trees.length > 0 && trees.every((tree) => tree?.kind === "map")) return trees;
  problems.error(builder.start, "a compose file must be a map with the key services");
  return [];
}

// Undefined when the file is nested so deeply that the recursive parser overflows the stack.
function documentsOf(text: string, lineCounter: LineCounter) {
  const tags = ["!reset", "!override"].map((tag) => ({ tag, resolve: (value: string) => value }));
  try {
    return parseAllDocuments(text, {
      lineCounter,
      prettyErrors: false,
      uniqueKeys: false, // The parser's own check takes quadratic time; TreeBuilder checks this.
      merge: false,
      customTags: tags,
      logLevel: "silent",
    });
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

// The parser reports an unclosed string where it gives up, which is often the end of the file.
function openingOf(quote: string, textBefore: string): number {
  return textBefore.replace(quote === '"' ? /\\./gs : /''/g, "  ").lastIndexOf(quote);
}

// The cause of a syntax error is often an invisible character in its line or the previous one. `line` starts at 1.
function hintFor(counter: LineCounter, text: string, { line }: SourceLocation): string {
  const [from, to] = [counter.lineStarts[line - 2] ?? 0, counter.lineStarts[line]];
  const near = text.slice(from, to);
  if (near.includes("\u00A0")) return noBreakSpaceHint;
  return /^ *\t/m.test(near) ? tabHint : "";
}

function shortMessage(message: string): string {
  const firstLine = message.split("\n")[0] ?? message;
  return firstLine.charAt(0).toLowerCase() + firstLine.slice(1);
}

// The library's `Alias.resolve` walks the whole document for each alias.
function aliasTargets(document: Document.Parsed): Map<Alias, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node | undefined>();
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

class TreeBuilder {
  readonly #file: string;
  readonly #lines: LineCounter;
  readonly #problems: Problems;
  /** The collections being visited, for detecting alias cycles. */
  readonly #ancestors = new Set<Node>();
  #targets = new Map<Alias, Node | undefined>();
  #count = 0;
  #textLength = 0;
  #isTooLarge = false;

  constructor(file: string, lines: LineCounter, problems: Problems) {
    this.#file = file;
    this.#lines = lines;
    this.#problems = problems;
  }

  get start(): SourceLocation {
    return { file: this.#file, line: 1, column: 1 };
  }

  locationAt(offset: number): SourceLocation {
    const { line, col } = this.#lines.linePos(offset);
    return { file: this.#file, line: Math.max(1, line), column: Math.max(1, col) };
  }

  build(document: Document.Parsed): Tree | undefined {
    this.#targets = aliasTargets(document);
    return document.contents === null ? undefined : this.#tree(document.contents, 0);
  }

  #tree(node: ParsedNode, depth: number): Tree {
    const location = this.locationAt(node.range[0]);
    const nullTree = scalar(null, location);
    this.#count += 1;
    if (isScalar(node) && typeof node.value === "string") this.#textLength += node.value.length;
    const isTooLong = this.#textLength > textMebibytesMax * 2 ** 20;
    if (!this.#isTooLarge && (isTooLong || this.#count > valuesMax || depth > depthMax)) {
      this.#isTooLarge = true;
      const limit = isTooLong
        ? `${textMebibytesMax} MiB of text`
        : `${valuesMax} values or ${depthMax} levels`;
      this.#problems.error(
        location,
        `too large: more than ${limit}, after resolving aliases; use fewer aliases, or smaller anchors`,
      );
    }
    // Only the first violation is reported, and all remaining values are skipped.
    if (this.#isTooLarge) return nullTree;
    if (isAlias(node)) return this.#alias(node, location, depth) ?? nullTree;
    const tag = mergeTag(node.tag);
    if (isMap(node)) {
      this.#ancestors.add(node);
      const entries = this.#entries(node.items as readonly Pair[], depth);
      this.#ancestors.delete(node);
      return { kind: "map", entries, location, tag };
    }
    if (isSeq(node)) {
      this.#ancestors.add(node);
      const items = node.items.map((item) => this.#tree(item as ParsedNode, depth + 1));
      this.#ancestors.delete(node);
      return { kind: "list", items, location, tag };
    }
    const value = isScalar(node) ? node.value : null;
    // The parser returns a tagged scalar as a string, even in `!reset null`, so a reset is turned into null here.
    if (tag === "reset" || value === null || value === undefined) return { ...nullTree, tag };
    if (typeof value === "number" || typeof value === "boolean") {
      const text = (isScalar(node) ? node.source : undefined) ?? String(value);
      return { kind: "scalar", value, text, location, tag };
    }
    return { kind: "scalar", value: String(value), text: String(value), location, tag };
  }

  #alias(node: Alias, location: SourceLocation, depth: number): Tree | undefined {
    const target = this.#targets.get(node);
    if (target === undefined) {
      this.#problems.error(location, `there is no anchor &${node.source} above`);
      return undefined;
    }
    if (this.#ancestors.has(target)) {
      this.#problems.error(location, `anchor &${node.source} contains itself`);
      return undefined;
    }
    return this.#tree(target as ParsedNode, depth + 1);
  }

  // The map's own keys take precedence over merged ones, and earlier merged maps over later ones (YAML merge key).
  #entries(pairs: readonly Pair[], depth: number): Map<string, Entry> {
    const entries = new Map<string, Entry>();
    const merged: Tree[] = [];
    const names = new Set<string>();
    for (const { key, value } of pairs) {
      const keyLocation = this.locationAt(key.range[0]);
      if (!isScalar(key)) {
        this.#problems.error(keyLocation, "a key must be a string");
        continue;
      }
      const name = String(key.source ?? key.value ?? "");
      this.#textLength += name.length;
      const tree = value === null ? scalar(null, keyLocation) : this.#tree(value, depth + 1);
      if (names.has(name)) {
        this.#problems.error(keyLocation, `the key ${name} is duplicated: keys must be unique`);
      }
      names.add(name);
      if (name !== "<<") entries.set(name, { keyLocation, value: tree });
      else merged.push(...(tree.kind === "list" ? tree.items : [tree]));
    }
    for (const tree of merged) {
      if (tree.kind !== "map") {
        this.#problems.error(tree.location, "<< must refer to a map or a list of maps");
        continue;
      }
      for (const [name, entry] of tree.entries) {
        if (!entries.has(name)) entries.set(name, entry);
      }
    }
    return entries;
  }
}

interface Pair {
  readonly key: ParsedNode;
  readonly value: ParsedNode | null;
}

function mergeTag(tag: string | undefined): MergeTag | undefined {
  if (tag === "!reset") return "reset";
  return tag === "!override" ? "override" : undefined;
}
