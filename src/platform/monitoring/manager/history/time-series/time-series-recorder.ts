import { CoalescedRun } from "../../../../../base/async/coalesced-run.ts";
import type { Logger } from "../../../../../base/log.ts";
import type { Random } from "../../../../../base/random.ts";
import type { Reading } from "../../metrics/reading.ts";
import type { HistoryStore } from "../store/history-store.ts";
import { encodeFrame, entryOf, FrameReader } from "./frame.ts";
import {
  type FrameTables,
  findPieces,
  frameId,
  framesOf,
  type Piece,
  parseFrameId,
} from "./pieces.ts";
import { SubjectSums, subjectKey } from "./subject-sums.ts";
import { stepStartMs, type Tier, tiers } from "./tiers.ts";

export interface TimeSeriesRecorderDeps {
  readonly history: FrameTables & Pick<HistoryStore, "write" | "revision">;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Writes the leader's metric readings to the history store, and downsamples each completed time step into one row (a
 * frame) of the next coarser tier. Aggregates are not held in memory, so the next leader can finish partial steps.
 */
export class TimeSeriesRecorder {
  readonly #deps: TimeSeriesRecorderDeps;
  readonly #downsampling = new CoalescedRun(() => this.#downsample());
  /** Identifies a stretch of recording with increasing timestamps. Regenerated when the clock goes backwards. */
  #runId = "";
  /** The time of the last readings. Starts infinite, so that the first readings begin a new run. */
  #lastMs = Number.POSITIVE_INFINITY;
  /**
   * All steps that ended by `timeMs` are downsampled. Only valid while the run id and the store's revision are
   * unchanged.
   */
  #checkpoint = { timeMs: 0, run: "", revision: 0 };

  constructor(deps: TimeSeriesRecorderDeps) {
    this.#deps = deps;
  }

  /** Resolves once the steps before these readings are downsampled. Never rejects. */
  async add(readings: readonly Reading[]): Promise<void> {
    const { history, random, log } = this.#deps;
    const timeMs = history.now();
    if (timeMs <= this.#lastMs) this.#runId = Buffer.from(random.bytes(6)).toString("base64url");
    const { stepMs } = tiers[1];
    const endsStep = stepStartMs(timeMs, stepMs) !== stepStartMs(this.#lastMs, stepMs);
    this.#lastMs = timeMs;
    try {
      const weight = 1; // The number of readings per subject in the frame.
      const value = encodeFrame(readings.map((reading) => entryOf(reading, weight)));
      history.write(tiers[0].table, [{ timeMs, id: frameId(this.#runId, weight), value }]);
      if (endsStep) await this.#downsampling.request();
    } catch (err) {
      log.debug({ err }, "could not downsample the time series; retrying in a minute");
    }
  }

  async #downsample(): Promise<void> {
    const { history } = this.#deps;
    const now = { timeMs: this.#lastMs, run: this.#runId, revision: history.revision };
    const isCheckpointValid =
      now.run === this.#checkpoint.run && now.revision === this.#checkpoint.revision;
    for (const tier of tiers.slice(1)) {
      const currentStepStartMs = stepStartMs(now.timeMs, tier.stepMs);
      const range = isCheckpointValid
        ? {
            sinceMs: stepStartMs(this.#checkpoint.timeMs, tier.stepMs),
            untilMs: currentStepStartMs,
          }
        : { sinceMs: 0, untilMs: Number.POSITIVE_INFINITY };
      if (range.sinceMs === range.untilMs) break; // No step has ended in this tier, so none has in coarser ones.
      const isDownsampled = ({ frames }: Piece) => frames[0]?.table === tier.table;
      const pieces = await findPieces(history, range, tier.stepMs);
      const due = pieces.filter(
        (piece) => piece.timeMs !== currentStepStartMs && !isDownsampled(piece),
      );
      for (const piece of due) await this.#write(tier, piece);
    }
    this.#checkpoint = now;
  }

  async #write({ table }: Tier, piece: Piece): Promise<void> {
    const { history } = this.#deps;
    const subjects = new Map<string, SubjectSums>();
    const admits = (): boolean => true;
    const reader = new FrameReader((subject) => {
      const key = subjectKey(subject);
      const sums = subjects.get(key) ?? new SubjectSums(subject, 1, admits);
      subjects.set(key, sums);
      sums.include(subject);
      return sums;
    });
    let weight = 0;
    for await (const { id, value } of framesOf(history, [piece])) {
      if (reader.read(value, 0)) weight += parseFrameId(id).weight;
    }
    if (weight === 0) return;
    const value = encodeFrame([...subjects.values()].map((sums) => sums.entry()));
    history.write(table, [{ timeMs: piece.timeMs, id: frameId(piece.run, weight), value }]);
  }
}
