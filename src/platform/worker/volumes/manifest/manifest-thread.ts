import { extname } from "node:path";
import { CallThread } from "../../../../base/async/call-thread.ts";
import { untilAborted } from "../../../../base/async/deadline.ts";
import { fileSystemOf } from "./attributes.ts";
import type { ManifestThreadMethods } from "./manifest-thread-main.ts";

/** Uses this module's extension, because the bundled daemon has the thread's bundle next to it. */
const program = new URL(`manifest-thread-main${extname(import.meta.url)}`, import.meta.url);
/** The thread has the walk's position, so it must outlast any wait for the reader. This is the longest timer. */
const idleMs = 2 ** 31 - 1;
/** Enough for a folder with some ten million names. The walk of a larger one fails. */
const heapMegabytes = 1024;

/** Streams the manifest of a folder that nothing writes to. */
export async function* manifestOf(folder: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  for await (const text of walk("describe", folder, signal)) yield Buffer.from(text, "latin1");
}

/** Removes XFS's aliases of ACLs from a copy on another file system. */
export async function removeAclAliases(folder: string, signal: AbortSignal): Promise<void> {
  if ((await fileSystemOf(folder)) === "xfs") return;
  for await (const _ of walk("removeAclAliases", folder, signal));
}

async function* walk(
  method: Exclude<keyof ManifestThreadMethods, "close">,
  folder: string,
  signal: AbortSignal,
): AsyncGenerator<string> {
  signal.throwIfAborted();
  const thread = new CallThread<ManifestThreadMethods>(program, idleMs, heapMegabytes);
  try {
    for (let next = thread.call(method, folder); ;) {
      const text = await untilAborted(next, signal);
      if (text === undefined) return;
      // The thread prepares the next batch while this one is consumed.
      next = thread.call(method, folder);
      next.catch(() => {});
      yield text;
    }
  } finally {
    // Not awaited, since the thread may be blocked by its disk.
    const end = () => thread.cancel();
    thread.call("close", undefined).then(end, end);
  }
}
