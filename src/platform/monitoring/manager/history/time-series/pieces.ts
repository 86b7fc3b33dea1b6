import type { HistoryStore } from "../store/history-store.ts";
import type { Row, RowKey, TableName, TimeRange } from "../store/tables.ts";
import { stepStartMs, type Tier, tiers } from "./tiers.ts";

export type FrameTables = Pick<HistoryStore, "keys" | "get" | "now" | "inTurn">;

/**
 * The metric rows (frames) that one run recorded in one time step. A run is one daemon's recording with increasing
 * timestamps. Keying by run keeps two leaders, or a clock that was set back, from overwriting earlier frames.
 */
export interface Piece {
  readonly timeMs: number;
  readonly run: string;
  /** The number of readings. */
  readonly weight: number;
  /** A single downsampled frame, or the finer frames if that is missing or covers fewer readings. */
  readonly frames: readonly (RowKey & { readonly table: TableName })[];
}

export function frameId(run: string, weight: number): string {
  return `${run}.${weight}`;
}

export function parseFrameId(id: string): { run: string; weight: number } {
  const dot = id.indexOf(".");
  return { run: id.slice(0, dot), weight: Number(id.slice(dot + 1)) };
}

/** Finds the fewest frames that cover all readings in a range, using tiers with a step of at most `stepMs`. */
export async function findPieces(
  history: FrameTables,
  range: TimeRange,
  stepMs: number,
): Promise<Piece[]> {
  let pieces = await storedPieces(history, tiers[0], range);
  for (const tier of tiers.slice(1).filter((candidate) => candidate.stepMs <= stepMs)) {
    pieces = joinPieces(pieces, await storedPieces(history, tier, range), tier.stepMs);
  }
  return pieces;
}

/** The finest step of at least `requestedMs` whose tier still covers the whole range. Finer tiers expire sooner. */
export async function finestWholeStepMs(
  history: FrameTables,
  range: TimeRange,
  requestedMs: number,
): Promise<number> {
  // From the coarsest tier downwards, stop at the first one that has data which the next finer tier lacks.
  for (const [index, tier] of [...tiers.entries()].reverse()) {
    const { stepMs } = tier;
    const finerTier = tiers[index - 1];
    if (stepMs <= requestedMs || finerTier === undefined) break;
    const sinceMs = stepStartMs(range.sinceMs, stepMs);
    const alignedRange = {
      sinceMs,
      untilMs: stepStartMs(Math.max(sinceMs, range.untilMs - 1), stepMs) + stepMs,
    };
    const coarse = await storedPieces(history, tier, alignedRange);
    const finer = new Set(
      (await storedPieces(history, finerTier, alignedRange)).map((piece) =>
        bucketKey(piece, stepMs),
      ),
    );
    if (coarse.some((piece) => !finer.has(bucketKey(piece, stepMs)))) return stepMs;
  }
  return requestedMs;
}

export async function* framesOf(
  history: FrameTables,
  pieces: readonly Piece[],
): AsyncGenerator<Row> {
  const frames = pieces.flatMap((piece) => piece.frames).sort((a, b) => a.timeMs - b.timeMs);
  for (const { table } of [...tiers].reverse()) {
    yield* history.get(
      table,
      frames.filter((frame) => frame.table === table),
    );
  }
}

/**
 * Merges finer pieces into steps of `stepMs`. A stored downsampled piece replaces them if it covers as many readings.
 */
function joinPieces(finer: readonly Piece[], stored: readonly Piece[], stepMs: number): Piece[] {
  const joined = new Map<string, Piece>();
  for (const piece of finer) {
    const bucket = bucketKey(piece, stepMs);
    const earlier = joined.get(bucket);
    joined.set(bucket, {
      timeMs: stepStartMs(piece.timeMs, stepMs),
      run: piece.run,
      weight: piece.weight + (earlier?.weight ?? 0),
      frames: earlier?.frames.concat(piece.frames) ?? piece.frames,
    });
  }
  for (const piece of stored) {
    const bucket = bucketKey(piece, stepMs);
    if (piece.weight >= (joined.get(bucket)?.weight ?? 0)) joined.set(bucket, piece);
  }
  return [...joined.values()];
}

async function storedPieces(
  history: FrameTables,
  { table }: Tier,
  range: TimeRange,
): Promise<Piece[]> {
  return (await history.keys(table, range)).map(({ timeMs, id }) => {
    const { run, weight } = parseFrameId(id);
    return { timeMs, run, weight, frames: [{ table, timeMs, id }] };
  });
}

function bucketKey({ timeMs, run }: Piece, stepMs: number): string {
  return `${Math.floor(timeMs / stepMs)} ${run}`;
}
