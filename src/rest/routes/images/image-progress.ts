import type { Readable } from "node:stream";
import type { ProgressJson } from "../../../api/wire/image.ts";
import { BoundedQueue } from "../../../base/async/bounded-queue.ts";
import { defined } from "../../../base/defined.ts";
import { errorMessage } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { ImageWriter, ImportOptions, PushOptions } from "../../backend/image-writer.ts";
import type { ImageProgress, LocalImages, PullOptions } from "../../backend/images.ts";
import { type Reply, stream } from "../../http/reply.ts";
import { jsonLine } from "../../streams.ts";

type Lines = AsyncGenerator<ProgressJson, void, void>;

/**
 * The response of POST /images/create: progress lines and then the result. An error before the first line is thrown, so
 * that it can set the HTTP status. A later error becomes the last line.
 */
export async function* pullLines(
  images: LocalImages,
  reference: string,
  { notes, ...options }: Omit<PullOptions, "onProgress"> & { readonly notes: readonly string[] },
  log: Logger,
): Lines {
  const lines = progressLines(async (report) => {
    const before = await images.find(reference);
    const image = await images.pull(reference, { ...options, onProgress: report });
    const outcome = before?.id === image.id ? "Image is up to date" : "Downloaded newer image";
    return [
      ...notes.map((note) => ({ status: `WARNING: ${note}` })),
      { status: `Status: ${outcome} for ${reference}` },
    ];
  });
  for await (const line of lines) {
    if (line.error !== undefined) log.debug({ reference, reason: line.error }, "pull failed");
    yield line;
  }
}

/** The response of POST /images/load. `quiet` omits the progress lines. */
export function loadLines(
  images: LocalImages,
  archive: Readable,
  quiet: boolean,
  signal: AbortSignal,
): Lines {
  return progressLines(async (report) => {
    const loaded = await images.load(archive, quiet ? () => {} : report, signal);
    return loaded.flatMap((image) =>
      image.archiveNames.length === 0
        ? [{ stream: `Loaded image ID: ${image.id}\n` }]
        : image.archiveNames.map((tag) => ({ stream: `Loaded image: ${tag}\n` })),
    );
  });
}

/** The response of POST /images/{name}/push. */
export function pushLines(
  writer: ImageWriter,
  name: string,
  options: Omit<PushOptions, "onProgress">,
): Lines {
  return progressLines(async (onProgress) => {
    const pushed = await writer.push(name, { ...options, onProgress });
    return pushed.flatMap(({ tag, digest, sizeBytes }) => [
      { status: `${tag}: digest: ${digest} size: ${sizeBytes}` },
      { progressDetail: {}, aux: { Tag: tag, Digest: digest, Size: sizeBytes } },
    ]);
  });
}

/** The response of an import, which is the id of the image. */
export async function* importLines(
  writer: ImageWriter,
  source: Readable | URL,
  options: ImportOptions,
): Lines {
  yield { status: (await writer.import(source, options)).id };
}

/** Waits for the first line, so that an early error rejects, and then replies with all lines. */
export async function progressReply(lines: Lines): Promise<Reply> {
  const first = await lines.next();
  async function* chunks() {
    if (first.done === true) return;
    yield jsonLine(first.value);
    for await (const line of lines) yield jsonLine(line);
  }
  return stream("application/json", chunks());
}

// Maximum number of waiting progress lines. Older ones are dropped when the client reads too slowly.
const progressMax = 256;

async function* progressLines(
  work: (report: (progress: ImageProgress) => void) => Promise<readonly ProgressJson[]>,
): Lines {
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
  const progressDetail = defined({ current: currentBytes, total: totalBytes });
  return { status, progressDetail, ...(id === "" ? {} : { id }) };
}
