import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type Entry, readArchive } from "../../api/syntax/project-files/archive.ts";
import type { FilesReadJson } from "../../api/wire/project-files.ts";
import type { Checkout } from "../../project/checkout/checkout.ts";
import { isToolLeftover } from "../../project/checkout/generated-files.ts";
import { projectRelativePath } from "../../project/schema/project-paths.ts";
import { abbreviateNames } from "../../project/undo-checks/finding.ts";
import { withRetry } from "../retry-request.ts";
import type { OperationSession } from "../session.ts";

/** An archive entry with its content, which is held in memory and never written to the local disk. */
export type StoredFile = Entry & { readonly data: Buffer };

/** Fetches files of one of the stack's archives, by their paths in it. */
export function fetchStoredFiles(
  session: OperationSession,
  stack: string,
  request: FilesReadJson,
): Promise<Map<string, StoredFile>> {
  return withRetry(session, async () => {
    const files = new Map<string, StoredFile>();
    const response = await session.client.stacks.readFiles(stack, request, {
      signal: session.interrupted,
    });
    for await (const { entry, chunks } of readArchive(response))
      files.set(entry.path, {
        ...entry,
        data: entry.type === "file" ? await buffer(chunks) : Buffer.alloc(0),
      });
    return files;
  });
}

/**
 * The message that lists the files below `top` that the cluster retains, and how to drop them. Undefined if there are
 * only folders and junk files.
 */
export function retainedFilesMessage(
  { folder }: Checkout,
  top: string,
  retained: readonly Entry[],
): string | undefined {
  const paths = retained
    .filter(({ type, path }) => type !== "folder" && !path.split("/").some(isToolLeftover))
    .map(({ path }) => projectRelativePath(folder, join(top, path)));
  const [first] = paths;
  if (first === undefined) return undefined;
  const shellQuoted = /^[\w./-]+$/.test(first) ? first : `'${first.replaceAll("'", "'\\''")}'`;
  return `keeps ${abbreviateNames(paths)}, which git ignores and this checkout lacks; adding \`--drop-file ${shellQuoted}\` to the deploy removes ${paths.length === 1 ? "it" : "one"}`;
}

/** Names the files below `top` that their sender has deleted, to follow a verb. Undefined if there are only folders. */
export function deletedFilesText(
  { folder }: Checkout,
  top: string,
  deleted: readonly Entry[],
): string | undefined {
  const paths = deleted
    .filter(({ type }) => type !== "folder")
    .map(({ path }) => projectRelativePath(folder, join(top, path)));
  if (paths.length === 0) return undefined;
  return `${abbreviateNames(paths)}, which this checkout sent and has deleted`;
}
