import { serveCalls } from "../../base/async/call-thread.ts";
import { readThreadStream, type ThreadStream } from "../../base/async/thread-stream.ts";
import { type OutlineCursor, type OutlinePaths, readOutline } from "./outline-file.ts";
import { scanLayer } from "./scan.ts";
import { type UnpackOptions, unpackLayer } from "./unpack.ts";

// The entry point of the layer worker thread. Other modules may import only its types.

const methods = {
  unpack: (call: ThreadStream & { root: string; options: UnpackOptions }) =>
    unpackLayer(readThreadStream(call), call.root, call.options),
  scan: (call: { paths: OutlinePaths; stop: Int32Array }) =>
    scanLayer(call.paths, () => Atomics.load(call.stop, 0) !== 0),
  assemble: (call: { paths: OutlinePaths; cursor: OutlineCursor; shared: SharedArrayBuffer }) =>
    readOutline(call.paths, call.cursor, Buffer.from(call.shared)),
};

export type LayerThreadMethods = typeof methods;

serveCalls(methods);
