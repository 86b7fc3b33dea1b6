import { posix } from "node:path";
import { type Instruction, splitWords } from "./instructions.ts";
import { mountedPaths } from "./mounts.ts";

/** With more paths, the whole context is fetched. */
const pathsMax = 1000;

/** Pure: paths of the context below which everything lies that these instructions read. They may have wildcards. */
export function contextPaths(instructions: readonly Instruction[]): string[] {
  const written = instructions.flatMap((step) => [...copiedPaths(step), ...mountedPaths(step)]);
  const paths = new Set(written.map(certainPath));
  return paths.has(".") || paths.size > pathsMax ? ["."] : [...paths];
}

/** Pure: the sources of COPY and ADD that lie in the context, as they are written. */
export function copiedPaths({ keyword, flags, operands }: Instruction): string[] {
  if (keyword !== "COPY" && keyword !== "ADD") return [];
  if (flags.some((flag) => flag.startsWith("--from="))) return [];
  const words = listIn(operands) ?? splitWords(operands);
  return words.slice(0, -1).filter((word) => !/^(<<|https?:\/\/|git@|git:\/\/)/.test(word));
}

/** Pure: whether the instruction is an ADD of a URL, or of something that may become one when it is expanded. */
export function mayDownload({ keyword, operands }: Instruction): boolean {
  if (keyword !== "ADD") return false;
  return (listIn(operands) ?? splitWords(operands)).slice(0, -1).some((word) => {
    const [certain = "", rest] = word.toLowerCase().split(/[$"'`\\]/);
    return ["http://", "https://", "git://", "git@"].some(
      (start) => certain.startsWith(start) || (rest !== undefined && start.startsWith(certain)),
    );
  });
}

function listIn(operands: string): string[] | undefined {
  try {
    const list: unknown = JSON.parse(operands);
    return Array.isArray(list) ? list.map(String) : undefined;
  } catch {
    return undefined;
  }
}

// A path is cut before its first part that a client could read in another way than buildah.
function certainPath(written: string): string {
  const parts = written.split("/");
  const doubtful = parts.findIndex((part) => /[$"'`\\[]|\*\*|^[!\s]|\s$/.test(part));
  const certain = doubtful < 0 ? parts : parts.slice(0, doubtful);
  return posix.resolve("/", certain.join("/")).slice(1) || ".";
}
