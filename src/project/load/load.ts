import { dirname, join } from "node:path";
import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { Problems, SourceLocation } from "../problems.ts";
import { envVariables } from "./env-layers.ts";
import { type OpenFile, resolveExtends } from "./extend.ts";
import { interpolate } from "./interpolate.ts";
import { absolute, toLongForms } from "./long-forms.ts";
import { mergeFiles, withoutResets } from "./merge.ts";
import { parseFile, type SourceText } from "./parse.ts";
import { child, list, type MapTree, map, type Tree, textOf, withChild } from "./tree.ts";

export { envVariables };

/** Access to text files. */
export interface Files {
  /**
   * Returns the text of a file, or undefined when it does not exist. Throws when it cannot be read. `use` marks an env
   * file whose variables are substituted into compose files.
   */
  read(path: string, use?: "variables"): string | undefined;
  /** The env files that take the place of the project's `.env`. */
  readonly envFiles?: readonly ComposeSource[] | undefined;
}

/** The name and text of a compose file or an env file. */
export interface ComposeSource extends SourceText {
  /** For an env file: if true, it only adds new variables and never overrides earlier files. */
  readonly isFallback?: boolean;
}

const includesMax = 50;
const servicesMax = 1_000;
const objectSections = ["services", "networks", "volumes", "secrets", "configs"] as const;

/**
 * Merges compose files into one tree. For each file it replaces variables, converts short to long syntax, and resolves
 * `include` and `extends`. Errors are added to `problems`, never thrown. Relative paths start at `folder`. The returned
 * variables come from the environment and from `.env` in `folder`.
 */
export function loadTree(
  sources: readonly ComposeSource[],
  folder: string,
  environment: Variables,
  files: Files,
  problems: Problems,
): { readonly tree: MapTree; readonly variables: Variables } {
  const loader = new Loader(files, problems);
  const variables = files.envFiles
    ? envVariables(files.envFiles, environment, problems)
    : loader.loadDotenv(join(folder, ".env"), environment, undefined);
  const location: SourceLocation = { file: sources[0]?.file ?? "", line: 1, column: 1 };
  let merged = map({}, location);
  for (const source of sources)
    merged = loader.mergeOnto(merged, { source, folder, variables }, []);
  // Drop the values tagged `!reset`, which only served to delete keys of earlier files.
  const tree = withoutResets(merged);
  return { tree: tree.kind === "map" ? tree : merged, variables };
}

interface OpenedFile {
  readonly source: SourceText;
  readonly folder: string;
  readonly variables: Variables;
}

class Loader {
  readonly #files: Files;
  readonly #problems: Problems;
  /** Caches documents before their variables are substituted, since each `include` has its own variables. */
  readonly #parsed = new Map<string, MapTree[]>();
  /**
   * Caches the merged documents of extended files, by the variables that were substituted and then by path. Cycle
   * detection relies on their object identity.
   */
  readonly #extended = new Map<Variables, Map<string, MapTree>>();
  /** The variables of each included file, by its path and project folder. */
  readonly #variablesByInclude = new Map<string, Variables>();
  #includeCount = 0;

  constructor(files: Files, problems: Problems) {
    this.#files = files;
    this.#problems = problems;
  }

  mergeOnto(base: MapTree, opened: OpenedFile, includeChain: readonly string[]): MapTree {
    return this.#parseDocuments(opened).reduce(
      (merged, content) => this.#mergeDocument(merged, content, opened, includeChain),
      base,
    );
  }

  #mergeDocument(
    base: MapTree,
    content: MapTree,
    opened: OpenedFile,
    includeChain: readonly string[],
  ): MapTree {
    const included = this.#includes(content, opened, includeChain);
    const file = withChild(content, "include", undefined);
    this.#checkNoDuplicates(included, file);
    const services = child(file, "services");
    const merged = mergeFiles(base, included);
    if (services?.kind !== "map") return mergeFiles(merged, file);
    // A service may extend a service of an earlier file, so resolve against both files and keep only this file's
    // services.
    const earlierServices = child(merged, "services");
    const all =
      earlierServices?.kind === "map"
        ? { ...services, entries: new Map([...earlierServices.entries, ...services.entries]) }
        : services;
    const extended = resolveExtends(all, this.#opener(opened), this.#problems);
    const entries = [...extended.entries].filter(([name]) => services.entries.has(name));
    return mergeFiles(
      merged,
      withChild(file, "services", { ...services, entries: new Map(entries) }),
    );
  }

  /**
   * The variables of the environment and of an env file. The environment takes precedence. `requiredAt` is where the
   * compose file names the env file; without it the file is optional.
   */
  loadDotenv(
    path: string,
    environment: Variables,
    requiredAt: SourceLocation | undefined,
  ): Variables {
    const text = this.#files.read(path, "variables");
    if (text === undefined && requiredAt !== undefined) {
      this.#problems.error(requiredAt, `there is no env file ${path}`, "missing-file");
    }
    return envVariables([{ file: path, text: text ?? "" }], environment, this.#problems);
  }

  #parseDocuments({ source, folder, variables }: OpenedFile): MapTree[] {
    const key = `${source.file}\n${source.text}`;
    const documents =
      this.#parsed.get(key) ?? this.#enforceServiceLimit(parseFile(source, this.#problems));
    this.#parsed.set(key, documents);
    return documents.map((tree) =>
      toLongForms(interpolate(tree, variables, this.#problems), folder, this.#problems),
    );
  }

  // The limit protects recursive functions that follow `extends` and `depends_on`.
  #enforceServiceLimit(documents: MapTree[]): MapTree[] {
    const sections = documents
      .map((tree) => child(tree, "services"))
      .filter((tree) => tree?.kind === "map");
    const count = sections.reduce((sum, { entries }) => sum + entries.size, 0);
    if (sections[0] === undefined || count <= servicesMax) return documents;
    this.#problems.error(
      sections[0].location,
      `${count} services in one file; the limit is ${servicesMax}`,
    );
    return [];
  }

  #opener(from: OpenedFile): OpenFile {
    return (path, location) => {
      const file = absolute(from.folder, path);
      const text = this.#read(file, location);
      if (text === undefined) return undefined;
      const opened = { source: { file, text }, folder: dirname(file), variables: from.variables };
      const byPath = this.#extended.get(from.variables) ?? new Map<string, MapTree>();
      const whole =
        byPath.get(file) ?? this.#parseDocuments(opened).reduce(mergeFiles, map({}, location));
      this.#extended.set(from.variables, byPath.set(file, whole));
      const services = child(whole, "services");
      if (services?.kind === "map") return { services, open: this.#opener(opened) };
      return { services: map({}, location), open: this.#opener(opened) };
    };
  }

  #includes(content: MapTree, opened: OpenedFile, includeChain: readonly string[]): MapTree {
    let merged = map({}, content.location);
    const include = child(content, "include");
    if (include === undefined) return merged;
    if (include.kind !== "list") {
      this.#problems.error(include.location, "include must be a list of paths");
      return merged;
    }
    for (const item of include.items) {
      const next = this.#include(item, opened, includeChain);
      this.#checkNoDuplicates(merged, next);
      merged = mergeFiles(merged, next);
    }
    return merged;
  }

  // Several paths of one item are merged like several --compose-file flags. The variables of the including file take
  // precedence.
  #include(item: Tree, opened: OpenedFile, includeChain: readonly string[]): MapTree {
    let merged = map({}, item.location);
    const paths = textsOf(child(item, "path") ?? item);
    if (paths.length === 0) {
      this.#problems.error(item.location, "an item of include must be a path, or a map with path");
      return merged;
    }
    const first = absolute(opened.folder, paths[0]?.text ?? "");
    const folderTree = child(item, "project_directory");
    const folder =
      folderTree === undefined ? dirname(first) : absolute(opened.folder, textOf(folderTree) ?? "");
    const itemVariables = this.#includedVariables(item, opened, folder);
    for (const { text: path, location } of paths) {
      const file = absolute(opened.folder, path);
      this.#includeCount += 1;
      if (includeChain.includes(file) || this.#includeCount > includesMax) {
        this.#problems.error(
          location,
          includeChain.includes(file)
            ? `${path} includes itself`
            : `more than ${includesMax} files are included`,
        );
        return merged;
      }
      const text = this.#read(file, location);
      if (text === undefined) continue;
      // As in Compose, a file that is included twice keeps the variables of its first include.
      const key = `${file}\n${folder}`;
      const variables = this.#variablesByInclude.get(key) ?? itemVariables;
      this.#variablesByInclude.set(key, variables);
      merged = this.mergeOnto(merged, { source: { file, text }, folder, variables }, [
        ...includeChain,
        file,
      ]);
    }
    return merged;
  }

  // In Compose mode (`skep deploy`), named env files take the place of `.env`, and the last one takes precedence.
  // Otherwise they only add the variables that `.env` lacks.
  #includedVariables(item: Tree, opened: OpenedFile, folder: string): Variables {
    const named = textsOf(child(item, "env_file")).map(({ text, location }) => ({
      file: absolute(opened.folder, text),
      location,
    }));
    if (this.#problems.isComposeMode && named.length > 0) {
      const texts = named.map(({ file, location }) => ({
        file,
        text: this.#read(file, location, "variables") ?? "",
      }));
      return envVariables(texts, opened.variables, this.#problems);
    }
    let variables = this.loadDotenv(join(folder, ".env"), opened.variables, undefined);
    for (const { file, location } of named) variables = this.loadDotenv(file, variables, location);
    return variables;
  }

  // Objects of an included file cannot be redefined by the including file (Compose specification, "Include"). Compose
  // mode skips this check: Docker Compose merges duplicates, and files rely on that for shared networks.
  #checkNoDuplicates(before: MapTree, after: MapTree): void {
    if (this.#problems.isComposeMode) return;
    for (const section of objectSections) {
      const included = child(before, section);
      const including = child(after, section);
      if (included?.kind !== "map" || including?.kind !== "map") continue;
      for (const [name, { keyLocation }] of including.entries) {
        const other = included.entries.get(name)?.keyLocation;
        if (other === undefined) continue;
        // Including the same file twice is not a conflict.
        if (other.file === keyLocation.file && other.line === keyLocation.line) continue;
        this.#problems.error(
          keyLocation,
          `${section}.${name} already exists in an included file; rename it, or override it with a second path in that include`,
        );
      }
    }
  }

  #read(path: string, location: SourceLocation, use?: "variables"): string | undefined {
    const text = this.#files.read(path, use);
    if (text === undefined)
      this.#problems.error(location, `there is no file ${path}`, "missing-file");
    return text;
  }
}

function textsOf(
  tree: Tree | undefined,
): { readonly text: string; readonly location: SourceLocation }[] {
  if (tree === undefined) return [];
  const { items } = tree.kind === "list" ? tree : list([tree], tree.location);
  return items.flatMap((item) => {
    const text = textOf(item);
    return text === undefined ? [] : [{ text, location: item.location }];
  });
}
