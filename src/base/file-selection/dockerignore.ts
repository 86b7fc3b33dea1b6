import { posix } from "node:path";
import { ClusterError } from "../errors.ts";

interface Rule {
  /** Whether the line begins with "!", and so includes files again. */
  readonly isException: boolean;
  readonly pattern: RegExp;
  /** The part of the line before its first wildcard. */
  readonly fixed: string;
}

const wildcards: Readonly<Record<string, string>> = {
  "**/": "(?:.*/)?",
  "**": ".*",
  "*": "[^/]*",
  "?": "[^/]",
};

/** The rules of a .dockerignore file. Paths are relative to the context. */
export class Dockerignore {
  readonly #rules: readonly Rule[];

  /** Throws INVALID_ARGUMENT for a malformed pattern. */
  constructor(text: string) {
    this.#rules = ignorePatterns(text).map(parseRule);
  }

  /** The last rule that matches the path or one of its parents decides. */
  ignores(path: string): boolean {
    return this.#rules.findLast(({ pattern }) => pattern.test(path))?.isException === false;
  }

  /** Whether an exception may include something below an ignored directory. */
  mayIncludeBelow(path: string): boolean {
    return this.#rules.some(
      ({ isException, fixed }) =>
        isException && (fixed.startsWith(`${path}/`) || `${path}/`.startsWith(fixed)),
    );
  }
}

/** Pure: the patterns of a .dockerignore file, relative to the context. One that begins with "!" is an exception. */
export function ignorePatterns(text: string): string[] {
  const lines = text.replace(/^\ufeff/, "").split("\n");
  return lines
    .filter((line) => !line.startsWith("#") && line.trim() !== "")
    .map((line) => {
      const [, mark = "", glob = ""] = /^(!?)\s*(.*)$/s.exec(line.trim()) ?? [];
      return mark + (posix.normalize(glob).replace(/^\/|\/$/g, "") || "/");
    });
}

function parseRule(line: string): Rule {
  const isException = line.startsWith("!");
  const glob = line.slice(isException ? 1 : 0);
  const source = glob.replace(/\*\*\/?|\[[^\]]+\]|\\.|[^\w[]/g, (token) => {
    if (token.startsWith("[")) return token;
    return wildcards[token] ?? token.slice(-1).replace(/\W/, "\\$&");
  });
  try {
    const pattern = new RegExp(`^${source}(?:/|$)`, "s");
    return { isException, pattern, fixed: glob.replace(/[*?[\\].*/, "") };
  } catch (cause) {
    const message = `.dockerignore: "${line}" is not a valid pattern`;
    throw new ClusterError("INVALID_ARGUMENT", message, { cause });
  }
}
