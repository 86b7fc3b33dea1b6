import { posix } from "node:path";
import type { Instruction } from "./instructions.ts";
import type { Action, Root, Stage } from "./plan.ts";
import { jsonWords, splitWords } from "./words.ts";

/** With more paths, the whole context is fetched. */
const pathsMax = 1000;

/** Pure: for each context, paths below which everything lies that the stages read of it. */
export function contextPaths(stages: readonly Stage[]): Map<string, string[]> {
  const paths = new Map<string, string[]>();
  for (const { base, steps } of stages) {
    for (const [root, path] of [
      [base, "."] as const,
      ...steps.flatMap(({ action }) => readsOf(action)),
    ]) {
      if (root.kind !== "context") continue;
      const list = paths.get(root.name) ?? [];
      list.push(path);
      paths.set(root.name, list);
    }
  }
  return new Map([...paths].map(([name, list]) => [name, coveringPaths(list)]));
}

/** Pure: the paths of the build's own context in a step, with the sources of COPY and ADD as they are written. */
export function writtenPaths({ operands }: Instruction, action: Action): string[] {
  const read = readsOf(action).filter(([root]) => root.kind === "context" && root.name === "");
  if (action.kind !== "copy" || read.length === 0) return read.map(([, path]) => path);
  const words = jsonWords(operands) ?? splitWords(operands);
  return words.slice(0, -1).filter((word) => !/^(<<|https?:\/\/|git@|git:\/\/)/.test(word));
}

/** Pure: clean relative paths that cover the given ones. They may have wildcards. */
export function coveringPaths(written: readonly string[]): string[] {
  const paths = new Set(written.map(certainPath));
  return paths.has(".") || paths.size > pathsMax ? ["."] : [...paths];
}

function readsOf(action: Action): (readonly [Root, string])[] {
  if (action.kind === "copy") {
    return action.sources.flatMap((one) =>
      one.kind === "path" ? [[action.from, one.path] as const] : [],
    );
  }
  return (action.kind === "run" ? action.mounts : []).flatMap((mount) => {
    const read = mount.type === "bind" ? mount : mount.type === "cache" ? mount.seed : undefined;
    return read === undefined ? [] : [[read.from, read.source] as const];
  });
}

// A path is cut before its first part that a client could read in another way than Skep.
function certainPath(written: string): string {
  const parts = written.split("/");
  const doubtful = parts.findIndex((part) => /[$"'`\\[]|\*\*|^[!\s]|\s$/.test(part));
  const certain = doubtful < 0 ? parts : parts.slice(0, doubtful);
  return posix.resolve("/", certain.join("/")).slice(1) || ".";
}
