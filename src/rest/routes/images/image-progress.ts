import type { Readable } from "node:stream";
import type { ProgressJson } from "../../../api/wire/image.ts";
import { BoundedQueue } from "../../../base/async/bounded-queue.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ImageWriter, ImportOptions, PushOptions } from "../../backend/image-writer.ts";
import type { ImageProgress, LocalImages, PullOptions } from "../../backend/images.ts";
import { jsonLine } from "../../streams.ts";

/**
 * The response of POST /images/create: progress lines and then the result. An error before the first line is thrown, so
 * that it can set the HTTP status. A later error becomes the last line.
 */
export async function* pullLines(
  images: LocalImages,
  reference: string,
  { notes, ...options }: Omit<PullOptions, "onProgress"> & { readonly notes: readonly string[] },
  log: Logger,
): AsyncGenerator<string, void, void> {
  const lines = progressLines(async (report) => {
    const before = await images.find(reference);
    const image = await images.pull(reference, { ...options, onProgress: report });
    const isNew = before?.id !== image.id;
    return [
      ...notes.map((note) => ({ status: `WARNING: ${note}` })),
      {
        status: isNew
          ? `Status: Downloaded newer image for ${reference}`
          : `Status: Image is up to date for ${reference}`,
      },
    ];
  });
  for await (const line of lines) {
    if (line.error !== undefined) log.debug({ reference, reason: line.error }, "pull failed");
    yield jsonLine(line);
  }
}

/** The response of POST /images/load. `quiet` omits the progress lines. */
export async function* loadLines(
  images: LocalImages,
  archive: Readable,
  quiet: boolean,
  signal: AbortSignal,
): AsyncGenerator<string, void, void> {
  const lines = progressLines(async (report) => {
    const loaded = await images.load(archive, quiet ? () => {} : report, signal);
    return loaded.flatMap((image) =>
      image.archiveNames.length === 0
        ? [{ stream: `Loaded image ID: ${image.id}\n` }]
        : image.archiveNames.map((tag) => ({ stream: `Loaded image: ${tag}\n` })),
    );
  });
  for await (const line of lines) yield jsonLine(line);
}

/** The response of POST /images/{name}/push. */
export async function* pushLines(
  writer: ImageWriter,
  name: string,
  options: Omit<PushOptions, "onProgress">,
): AsyncGenerator<string, void, void> {
  const lines = progressLines(async (onProgress) => {
    const pushed = await writer.push(name, { ...options, onProgress });
    return pushed.flatMap(({ tag, digest, sizeBytes }) => [
      { status: `${tag}: digest: ${digest} size: ${sizeBytes}` },
      { progressDetail: {}, aux: { Tag: tag, Digest: digest, Size: sizeBytes } },
    ]);
  });
  for await (const line of lines) yield jsonLine(line);
}

/** The response of an import, which is the id of the image. */
export async function* importLines(
  writer: ImageWriter,
  source: Readable | URL,
  options: ImportOptions,
): AsyncGenerator<string, void, void> {
  yield jsonLine({ status: (await writer.import(source, options)).id });
}

/** Waits for the first chunk, so that an early error rejects, and then returns all chunks. */
export async function startStream(
  chunks: AsyncGenerator<string, void, void>,
): Promise<AsyncIterable<string>> {
  const first = await chunks.next();
  return (async function* () {
    if (first.done === true) return;
    yield first.value;
    yield* chunks;
  })();
}

// Maximum number of waiting progress lines. Older ones are dropped when the client reads too slowly.
const progressMax = 256;

async function* progressLines(
  work: (report: (progress: ImageProgress) => void) => Promise<readonly ProgressJson[]>,
): AsyncGenerator<ProgressJson, void, void> {
  const queue = new BoundedQueue<ProgressJson>({ itemsMax: progressMax, onFull: "drop-oldest" });
  let reported = false;
  const report = (progress: ImageProgress) => {
    reported = true;
    queue.push(progressJson(progress));
  };
  const outcome = work(report)
    .catch((error: unknown): ProgressJson[] => {
      if (!reported) throw error;
      const message = errorMessage(error);
      return [{ errorDetail: { message }, error: message }];
    })
    .finally(() => queue.close());
  // This prevents an unhandled rejection when the reader stops before the result is awaited.
  outcome.catch(() => undefined);
  yield* queue;
  yield* await outcome;
}

function progressJson(progress: ImageProgress): ProgressJson {
  const { id, status, currentBytes, totalBytes } = progress;
  if (currentBytes === undefined) {
    return { status, ...(id === "" ? {} : { progressDetail: {}, id }) };
  }
  return {
    status,
    progressDetail: {
      current: currentBytes,
      ...(totalBytes === undefined ? {} : { total: totalBytes }),
    },
    ...(id === "" ? {} : { id }),
  };
}
