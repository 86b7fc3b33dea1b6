import type { Transform } from "node:stream";
import { createGunzip, createZstdDecompress } from "node:zlib";
import { ClusterError } from "../../base/errors.ts";
import { notFoundExitCode, spawn } from "../../base/spawn.ts";
import { streamChunkBytes, withPeriodicGc } from "../../base/young-garbage.ts";

/** The formats that Node's zlib lacks, by the name of their program, with the Debian package that has it. */
const packages = { xz: "xz-utils", bzip2: "bzip2" } as const;
type Program = keyof typeof packages;

export type Compression = "none" | "gzip" | "zstd" | Program;

/** Large input and output buffers let zlib keep working in its thread while the consumer is busy. */
const zlibOptions = { chunkSize: streamChunkBytes, highWaterMark: 2 ** 20 };
/** Node would take a frame with a damaged header for the end of the data. */
const zstdOptions = { ...zlibOptions, rejectGarbageAfterEnd: true };

/** The number of bytes that `detectCompression` needs. */
export const magicBytes = 10;

/** The first bytes of each format in hexadecimal. bzip2's "BZh" alone could be a file name in a tar archive. */
const magics: readonly (readonly [Compression, RegExp])[] = [
  ["gzip", /^1f8b/],
  ["zstd", /^(?:28b52ffd|5.2a4d18)/], // a normal frame, or a skippable one
  ["xz", /^fd377a585a00/],
  ["bzip2", /^425a683.314159265359/],
];

/** Detects the compression by the first bytes, because media types are often wrong. */
export function detectCompression(head: Uint8Array): Compression {
  const hex = Buffer.from(head.subarray(0, magicBytes)).toString("hex");
  return magics.find(([, magic]) => magic.test(hex))?.[0] ?? "none";
}

/**
 * Decompresses a stream if it is compressed. Throws DATA_LOSS when it is damaged, FAILED_PRECONDITION when the program
 * for its format is missing.
 */
export async function* decompress(
  source: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const { head, whole } = await peek(source, magicBytes);
  if (head.length === 0) return;
  const compression = detectCompression(head);
  if (compression === "none") yield* whole;
  else if (compression === "gzip") yield* decompressIn(createGunzip(zlibOptions), whole);
  else if (compression === "zstd") yield* decompressIn(createZstdDecompress(zstdOptions), whole);
  else yield* decompressWith(compression, whole);
}

/** Peeks at the first `bytes` (or more) of a stream. `whole` is the complete stream, including that head. */
export async function peek(
  source: AsyncIterable<Uint8Array>,
  bytes: number,
): Promise<{ head: Buffer; whole: AsyncIterable<Uint8Array> }> {
  const iterator = source[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < bytes) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  return { head, whole: chain(head, iterator) };
}

async function* chain(
  head: Uint8Array,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  yield head;
  for (;;) {
    const next = await rest.next();
    if (next.done === true) return;
    yield next.value;
  }
}

async function* decompressIn(
  unzip: Transform,
  source: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const feeding = feed(source, unzip);
  try {
    yield* withPeriodicGc<Uint8Array>(unzip);
    await feeding;
  } catch (cause) {
    if (cause instanceof ClusterError) throw cause;
    throw new ClusterError("DATA_LOSS", "the compressed data is damaged", { cause });
  } finally {
    unzip.destroy();
  }
}

async function* decompressWith(
  program: Program,
  source: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  const child = spawn(program, ["-d", "-c", "-q"], { stdio: ["pipe", "pipe", "ignore"] });
  const ended = new Promise<number | null>((resolve, reject) => {
    child.on("error", (cause) =>
      reject(new ClusterError("FAILED_PRECONDITION", `cannot run ${program}`, { cause })),
    );
    child.on("close", resolve);
  });
  ended.catch(() => {}); // Awaited below, unless the stream fails first.
  const feeding = feed(source, child.stdin);
  try {
    for await (const chunk of child.stdout) yield chunk as Uint8Array;
    const exitCode = await ended;
    if (exitCode === notFoundExitCode) {
      const message = `the data is compressed with ${program}; install the ${packages[program]} package`;
      throw new ClusterError("FAILED_PRECONDITION", message);
    }
    if (exitCode !== 0) throw new ClusterError("DATA_LOSS", `the ${program} data is damaged`);
    await feeding;
  } finally {
    child.kill("SIGKILL");
  }
}

/**
 * Writes `source` to `target` with back-pressure. Stops without an error when `target` fails, because its reader gets
 * that error.
 */
function feed(source: AsyncIterable<Uint8Array>, target: NodeJS.WritableStream): Promise<void> {
  const work = (async () => {
    let failed = false;
    target.on("error", () => {
      failed = true;
    });
    try {
      for await (const chunk of source) {
        if (failed) return;
        // The target keeps the chunk, but shared memory is overwritten when the next one is requested.
        const isShared = chunk.buffer instanceof SharedArrayBuffer;
        const owned = isShared ? Buffer.allocUnsafe(chunk.length).fill(chunk) : chunk;
        if (!target.write(owned)) await waitUntilWritable(target);
      }
      target.end();
    } catch (error) {
      if ("destroy" in target && typeof target.destroy === "function") target.destroy(error);
      throw error;
    }
  })();
  work.catch(() => {});
  return work;
}

function waitUntilWritable(target: NodeJS.WritableStream): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      for (const event of ["drain", "error", "close"]) target.removeListener(event, done);
      resolve();
    };
    for (const event of ["drain", "error", "close"]) target.once(event, done);
  });
}
