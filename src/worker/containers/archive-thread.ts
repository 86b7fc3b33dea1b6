import { extname } from "node:path";
import { CallThread } from "../../base/async/call-thread.ts";
import { SharedBuffers, streamToThread } from "../../base/async/thread-stream.ts";
import { ClusterError } from "../../base/errors.ts";
import { withPeriodicGc } from "../../base/young-garbage.ts";
import type { ArchiveThreadMethods } from "./archive-thread-main.ts";
import type { WriteArchiveOptions } from "./archive-write.ts";
import type { RootedPath } from "./container-path.ts";

/** In a bundled build, the thread's bundle is next to the daemon's. */
const program = new URL(`archive-thread-main${extname(import.meta.url)}`, import.meta.url);
/** Long enough for the copies of a script to share one start of the thread. */
const idleMs = 10_000;

/** Unpacks archives into containers and volumes in a worker thread, where system calls may block. */
export class ArchiveThread {
  readonly #thread = new CallThread<ArchiveThreadMethods>(program, idleMs);
  readonly #buffers = new SharedBuffers();
  readonly #writes = new Map<AbortController, Promise<void>>();
  #isStopped = false;

  /** Runs `writeArchive`. Once this resolves or rejects, the thread has stopped writing. */
  async write(
    rooted: RootedPath,
    source: AsyncIterable<Uint8Array>,
    options: WriteArchiveOptions,
  ): Promise<void> {
    if (this.#isStopped) throw stopping();
    const cancel = new AbortController();
    const written = streamToThread(
      withPeriodicGc(source),
      this.#buffers,
      (stream) => this.#thread.call("write", { ...stream, rooted, options }, [stream.port]),
      cancel.signal,
    );
    this.#writes.set(cancel, written);
    await written.finally(() => this.#writes.delete(cancel));
  }

  /** Cancels all writes, and resolves when they have removed their temporary files. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const cancel of this.#writes.keys()) cancel.abort(stopping());
    await Promise.allSettled(this.#writes.values());
  }
}

function stopping(): ClusterError {
  return new ClusterError("UNAVAILABLE", "the daemon is stopping; copy again when it is back");
}
