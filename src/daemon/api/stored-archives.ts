import { createHash } from "node:crypto";
import { type Entry, entryLine, type ReadEntry } from "../../api/syntax/project-files/archive.ts";
import { folderLabelsIn } from "../../api/syntax/project-files/marks.ts";
import { buildFilesName } from "../../api/syntax/project-files/path-names.ts";
import type { PresentArchiveJson } from "../../api/wire/project-files.ts";
import { ClusterError, isClusterError } from "../../base/errors.ts";
import type { Secret } from "../../gen/skep/Secret.ts";
import { stackOfSpec } from "../../model/releases.ts";
import {
  type OpenFilesDeps,
  openFiles,
} from "../../platform/storage/worker/project-files/open-files.ts";
import type { ProjectArchives } from "../../rest/backend/project-files.ts";
import type { StoreView } from "../../store/store-view.ts";

/**
 * Lets a deploy compare and read the project files that another checkout (working copy) uploaded (decision 0096).
 * Archives are stored as secrets, but no other kind of secret can be read here.
 */
export function storedArchives(
  viewOf: () => StoreView,
  images: OpenFilesDeps["images"],
  taskImagesOf: () => OpenFilesDeps["taskImages"] | undefined,
): Pick<ProjectArchives, "compare" | "read"> {
  function open(secret: Secret, signal: AbortSignal): AsyncIterable<ReadEntry> {
    const taskImages = taskImagesOf();
    if (taskImages === undefined)
      throw new ClusterError("UNAVAILABLE", "this node is starting; try again");
    return openFiles(secret, { images, taskImages }, signal).read();
  }
  return {
    async compare(stack, archives, signal) {
      const different = new Map<string, PresentArchiveJson>();
      for (const { Name, Digest } of archives) {
        const secret = archiveOf(stack, viewOf().byName("secret", Name));
        if (!secret?.spec || different.has(secret.id)) continue;
        if (createHash("sha256").update(secret.spec.data).digest("hex") === Digest) continue;
        const Kind = folderLabelsIn(secret.spec.annotations?.labels).kind ?? "";
        const Entries = await listEntries(open(secret, signal));
        different.set(secret.id, { Name, ID: secret.id, Kind, ...(Entries && { Entries }) });
      }
      return [...different.values()];
    },
    async read(stack, { ID, Paths }, signal) {
      const secret = archiveOf(stack, viewOf().get("secret", ID));
      if (secret === undefined)
        throw new ClusterError("NOT_FOUND", `stack ${stack} has no such files`);
      return streamSelectedEntries(open(secret, signal), new Set(Paths));
    },
  };
}

function archiveOf(stack: string, secret: Secret | undefined): Secret | undefined {
  const { name, labels } = secret?.spec?.annotations ?? {};
  const isArchive = folderLabelsIn(labels).folder !== undefined || name === buildFilesName(stack);
  return isArchive && stackOfSpec(secret?.spec) === stack ? secret : undefined;
}

// Returns undefined if the archive is lost, instead of failing, so that the next deploy can replace it.
async function listEntries(archive: AsyncIterable<ReadEntry>): Promise<Entry[] | undefined> {
  const entries: Entry[] = [];
  try {
    for await (const { entry } of archive) entries.push(entry);
    return entries;
  } catch (error) {
    if (isClusterError(error, "NOT_FOUND", "DATA_LOSS")) return undefined;
    throw error;
  }
}

async function* streamSelectedEntries(
  archive: AsyncIterable<ReadEntry>,
  paths: ReadonlySet<string>,
): AsyncGenerator<Buffer> {
  for await (const { entry, chunks } of archive) {
    const isRoot = entry.path === "";
    // An archive of a single file is only ever retained as a whole, so no deploy needs to read its content.
    if (isRoot && entry.type !== "folder") return;
    const isSelected = isRoot || paths.size === 0 || paths.has(entry.path);
    if (!isSelected) continue;
    yield entryLine(entry);
    if (entry.type === "file") yield* chunks;
  }
}
