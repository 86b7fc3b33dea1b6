import { createWriteStream } from "node:fs";
import { extname } from "node:path";
import { pipeline } from "node:stream/promises";
import { CallThread } from "../../../../base/async/call-thread.ts";
import { untilAborted } from "../../../../base/async/deadline.ts";
import type { RestoreLimit } from "../../../../gen/skep/RestoreLimit.ts";
import { fileSystemOf } from "./attributes.ts";
import type { ManifestThreadMethods } from "./manifest-thread-main.ts";

/** Uses this module's extension, because the bundled daemon has the thread's bundle next to it. */
const program = new URL(`manifest-thread-main${extname(import.meta.url)}`, import.meta.url);
/** The thread has the walk's position, so it must outlast any wait for the reader. This is the longest timer. */
const idleMs = 2 ** 31 - 1;
/** Enough for a folder with some ten million names. The walk of a larger one fails. */
const heapMegabytes = 1024;

type Thread = CallThread<ManifestThreadMethods>;

/** Streams the manifest of a folder that nothing writes to. */
export async function* manifestOf(folder: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  const thread = newThread();
  try {
    yield* batches(() => thread.call("describe", folder), signal);
  } finally {
    close(thread);
  }
}

/** Writes the manifest for a backup of the folder to `file`, and returns what a restore cannot keep. */
export async function saveManifest(
  folder: string,
  file: string,
  signal: AbortSignal,
): Promise<RestoreLimit[]> {
  const source = await fileSystemOf(folder);
  const thread = newThread();
  try {
    const next = () => thread.call("describeForBackup", { folder, source });
    await pipeline(batches(next, signal), createWriteStream(file));
    return await untilAborted(thread.call("limits", undefined), signal);
  } finally {
    close(thread);
  }
}

/** Removes XFS's aliases of ACLs from a copy on another file system. */
export async function removeAclAliases(folder: string, signal: AbortSignal): Promise<void> {
  if ((await fileSystemOf(folder)) === "xfs") return;
  const thread = newThread();
  try {
    for await (const _ of batches(() => thread.call("removeAclAliases", folder), signal));
  } finally {
    close(thread);
  }
}

function newThread(): Thread {
  return new CallThread(program, idleMs, heapMegabytes);
}

async function* batches(
  nextBatch: () => Promise<string | undefined>,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  signal.throwIfAborted();
  for (let next = nextBatch(); ;) {
    const text = await untilAborted(next, signal);
    if (text === undefined) return;
    // The thread prepares the next batch while this one is consumed.
    next = nextBatch();
    next.catch(() => {});
    yield Buffer.from(text, "latin1");
  }
}

// Not awaited, since the thread may be blocked by its disk.
function close(thread: Thread): void {
  const end = () => thread.cancel();
  thread.call("close", undefined).then(end, end);
}
