import { randomUUID } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { LogLineJson } from "../../api/wire/log-line.ts";
import { byText } from "../../base/lists.ts";
import { jsonLines } from "./json-lines.ts";

/** Approximate memory overhead per line, excluding its text. */
const lineBytes = 300;

/** The approximate size of the batches in which sorted lines are written and yielded. */
const batchBytes = 128 * 1024;

type Batches = AsyncIterator<LogLineJson[]> | Iterator<LogLineJson[]>;

/** A stable external merge sort by time, of lines in batches. Above `bytesMax`, sorted runs spill to temporary files. */
export async function* sortedByTime(
  batches: AsyncIterable<readonly LogLineJson[]>,
  bytesMax: number = 32 * 2 ** 20,
): AsyncGenerator<LogLineJson[]> {
  const files: FileHandle[] = [];
  const run: LogLineJson[] = [];
  const takeRun = () => inBatches(run.splice(0).sort(byTime));
  let bytes = 0;
  try {
    for await (const lines of batches) {
      for (const line of lines) {
        run.push(line);
        bytes += sizeOf(line);
      }
      if (bytes <= bytesMax) continue;
      files.push(await writeRun(takeRun()));
      bytes = 0;
    }
    yield* mergeRuns([...files.map(readRun), takeRun()]);
  } finally {
    await Promise.all(files.map((file) => file.close()));
  }
}

function byTime(a: LogLineJson, b: LogLineJson): number {
  return byText(a.Time, b.Time);
}

function sizeOf({ Text, Bytes = "" }: LogLineJson): number {
  return lineBytes + Text.length + Bytes.length;
}

function* inBatches(lines: readonly LogLineJson[]): Generator<LogLineJson[]> {
  let [batch, bytes]: [LogLineJson[], number] = [[], 0];
  for (const line of lines) {
    batch.push(line);
    bytes += sizeOf(line);
    if (bytes < batchBytes) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

// Unlinks the file immediately, so that nothing is left behind if the process is killed.
async function writeRun(run: Iterable<LogLineJson[]>): Promise<FileHandle> {
  const path = join(tmpdir(), `skep-logs-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600);
  await unlink(path);
  for (const batch of run) await file.writeFile(`${JSON.stringify(batch)}\n`);
  return file;
}

async function* readRun(file: FileHandle): AsyncGenerator<LogLineJson[]> {
  for await (const batches of jsonLines<LogLineJson[]>(file.createReadStream({ start: 0 })))
    yield* batches;
}

/** Each round yields all lines up to the end of the batch that ends first, and so uses up that batch. */
async function* mergeRuns(runs: readonly Batches[]): AsyncGenerator<LogLineJson[]> {
  let heads = runs.map((run) => ({ run, lines: [] as LogLineJson[] }));
  const endOf = ({ lines }: (typeof heads)[number]) => lines.at(-1)?.Time ?? "";
  for (;;) {
    for (const head of heads)
      if (head.lines.length === 0) head.lines = (await head.run.next()).value ?? [];
    heads = heads.filter(({ lines }) => lines.length > 0);
    if (heads.length === 0) return;
    const first = heads.reduce((a, b) => (endOf(b) < endOf(a) ? b : a));
    const [end, firstIndex] = [endOf(first), heads.indexOf(first)];
    const parts = heads.map(({ lines }, index) => {
      // In later runs, lines of that very time must wait for those in the next batch of `first`.
      const count = lines.findIndex(({ Time }) => (index > firstIndex ? Time >= end : Time > end));
      return lines.splice(0, count < 0 ? lines.length : count);
    });
    yield ([] as LogLineJson[]).concat(...parts).sort(byTime);
  }
}
