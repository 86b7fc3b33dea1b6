import { posix } from "node:path";
import type { SourcePattern } from "../../base/file-selection/match-source.ts";
import type { Instruction } from "./instructions.ts";
import type { Action, CopyAction, Root, Stage, Step } from "./plan.ts";
import { jsonWords, splitWords } from "./words.ts";

/** With more paths, the whole context is fetched. */
const pathsMax = 1000;

/** Files outside its own stage that a step reads: the sources of COPY or ADD, or a path that is mounted. */
export type Read = { readonly from: Root } & (
  | { readonly copy: CopyAction; readonly path?: undefined }
  | { readonly copy?: undefined; readonly path: string }
);

/**
 * The files that an action reads, in a stable order. Context transfers, cache keys and build keys all derive from this.
 */
export function readsOf(action: Action): Read[] {
  if (action.kind === "copy")
    return action.sources.some(({ kind }) => kind === "path")
      ? [{ from: action.from, copy: action }]
      : [];
  return (action.kind === "run" ? action.mounts : []).flatMap((mount) => {
    const seed = mount.type === "cache" ? mount.seed : undefined;
    const read = mount.type === "bind" ? mount : seed;
    return read === undefined ? [] : [{ from: read.from, path: read.source }];
  });
}

/** The reads of all stages, grouped by context name. The main context has the name "". */
export function contextReads(stages: readonly Stage[]): Map<string, Read[]> {
  const reads = new Map<string, Read[]>();
  for (const { base, steps } of stages) {
    const baseRead = { from: base, path: "/" };
    for (const read of [baseRead, ...steps.flatMap(({ action }) => readsOf(action))]) {
      if (read.from.kind !== "context") continue;
      const list = reads.get(read.from.name) ?? [];
      list.push(read);
      reads.set(read.from.name, list);
    }
  }
  return reads;
}

/** Whether a step fetches a URL or a Git repository, whose content a build key cannot capture. */
export function hasRemoteSource({ action }: Step): boolean {
  return action.kind === "copy" && action.sources.some(({ kind }) => ["url", "git"].includes(kind));
}

/** The patterns by which a read selects its files. */
export function patternsOf({ copy, path }: Read): SourcePattern[] {
  if (copy === undefined) return [{ path, isLiteral: true, parents: false, exclude: [] }];
  const { sources, parents, exclude } = copy;
  return sources.flatMap((source) =>
    source.kind === "path" ? { path: source.path, parents, exclude } : [],
  );
}

/** For each context, paths that cover all its reads. BuildKit clients cannot filter by the exact patterns. */
export function contextPaths(stages: readonly Stage[]): Map<string, string[]> {
  return new Map(
    [...contextReads(stages)].map(([name, reads]) => [name, coveringPaths(pathsOf(reads))]),
  );
}

/** The main context paths that a step reads, with COPY and ADD sources unexpanded. Used for single-digest keys. */
export function writtenPaths({ operands }: Instruction, action: Action): string[] {
  const read = readsOf(action).filter(({ from }) => from.kind === "context" && from.name === "");
  if (action.kind !== "copy" || read.length === 0) return pathsOf(read);
  const words = jsonWords(operands) ?? splitWords(operands);
  const sources = words.slice(0, -1);
  const heredocOrRemote = /^(<<|https?:\/\/|git@|git:\/\/)/;
  return sources.filter((word) => !heredocOrRemote.test(word));
}

/** Clean relative paths that cover the given ones. They may have wildcards. */
export function coveringPaths(written: readonly string[]): string[] {
  const paths = new Set(written.map(unambiguousPrefix));
  return paths.has(".") || paths.size > pathsMax ? ["."] : [...paths];
}

function pathsOf(reads: readonly Read[]): string[] {
  return reads.flatMap(patternsOf).map(({ path }) => path);
}

// Truncates a path before the first segment that a client might interpret differently from Skep: one with a variable,
// quote, escape, "[" or "**", a leading "!", or whitespace at either end.
function unambiguousPrefix(written: string): string {
  const parts = written.split("/");
  const firstAmbiguous = parts.findIndex((part) => /[$"'`\\[]|\*\*|^[!\s]|\s$/.test(part));
  const prefix = firstAmbiguous < 0 ? parts : parts.slice(0, firstAmbiguous);
  return posix.resolve("/", prefix.join("/")).slice(1) || ".";
}
