import { serveCalls } from "../../base/async/call-thread.ts";
import { readThreadStream, type ThreadStream } from "../../base/async/thread-stream.ts";
import { type WriteArchiveOptions, writeArchive } from "./archive-write.ts";
import type { RootedPath } from "./container-path.ts";

// The entry point of the archive worker thread. Other modules may import only its types.

const methods = {
  write: (call: ThreadStream & { rooted: RootedPath; options: WriteArchiveOptions }) =>
    writeArchive(call.rooted, readThreadStream(call), call.options),
};

export type ArchiveThreadMethods = typeof methods;

serveCalls(methods);
