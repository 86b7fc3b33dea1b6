import { closeSync, readdirSync } from "node:fs";
import { posix } from "node:path";
import { ClusterError } from "../../base/errors.ts";
import {
  type BytePath,
  type Match,
  matchSource,
  type SourcePattern,
  textOf,
} from "../../base/file-selection/match-source.ts";
import type { SourceRoot } from "./file-operations.ts";
import { inFolder, openFolder } from "./open-folders.ts";
import { linksIn } from "./resolve-path.ts";

/** A file or folder that a step reads. */
export interface Selected extends Match {
  readonly root: SourceRoot;
}

export interface SelectOptions {
  /** Throws when the work is to stop. */
  readonly check: () => void;
  readonly warn: (text: string) => void;
}

/** Finds what one source stands for in a root on this node. Throws NOT_FOUND and INVALID_ARGUMENT. */
export function selectSources(
  root: SourceRoot,
  source: SourcePattern,
  { check, warn }: SelectOptions,
): Selected[] {
  const namesIn = (folder: BytePath): BytePath[] => {
    check();
    const fd = openFolder(root.folder, folder);
    try {
      return readdirSync(inFolder(fd, "."), "latin1");
    } finally {
      closeSync(fd);
    }
  };
  const matches = matchSource(
    { ...linksIn(root.folder), namesIn },
    source,
    (path, isBeforeWildcard) => {
      // A client that sends only the matches leaves out a folder without any.
      if (isBeforeWildcard && root.isContext)
        return warn(
          `nothing in the build context matches ${posix.resolve("/", source.path).slice(1)}`,
        );
      const where = root.isContext ? " in the build context; check the path and .dockerignore" : "";
      throw new ClusterError("NOT_FOUND", `"${textOf(path)}": no such file or directory${where}`);
    },
  );
  return matches.map((match) => ({ ...match, root }));
}
