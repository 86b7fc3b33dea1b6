import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { writeFileAtomic } from "../../../../base/atomic-file.ts";
import type { Clock } from "../../../../base/clock.ts";
import { errnoCode } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { DiskPast } from "../../../../gen/skep/DiskPast.ts";
import type { Strain } from "../../../../gen/skep/Strain.ts";
import type { StrainRecord, StrainRecordInput } from "../../../../gen/skep/StrainRecord.ts";
import type { VolumeSize } from "../../../../gen/skep/VolumeSize.ts";
import { messageCodec } from "../../../../rpc/load-proto.ts";
import type { DiskHealth } from "../../../../worker/pressure/disk-health.ts";
import { withSpan } from "./disk-spans.ts";
import {
  changeBudget,
  evaluatePressure,
  mayReport,
  type PressureInputs,
} from "./evaluate-pressure.ts";
import { nextForecast } from "./forecast-disk.ts";
import type { Disk } from "./read-disks.ts";

/** At most this much disk usage history is lost in a crash. */
const saveEveryMs = 1_800_000;
const codec = messageCodec<StrainRecordInput, StrainRecord>("StrainRecord");

export interface PressureTrackerDeps {
  /** The kinds of pressure condition that are never reported. */
  readonly ignoredStrains: readonly string[];
  readonly disk: Pick<DiskHealth, "runIfHealthy">;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface HostSample extends Pick<PressureInputs, "cores" | "load" | "longLoad"> {
  readonly elapsedMs: number;
  /** The fullest first. */
  readonly disks: readonly Disk[];
  readonly volumes: readonly VolumeSize[];
  /** Whether the node has written an image or received a volume since the last sample. */
  readonly isBusy: boolean;
}

/** Tracks the host's pressure conditions (`Strain`), and persists them along with the disk usage history. */
export class PressureTracker {
  readonly #file: string;
  readonly #deps: PressureTrackerDeps;
  #record: StrainRecord = { strains: [], disks: [] };
  #sizes = new Map<string, number>();
  #reportTokens = changeBudget.tokensMax;
  #savedAtMs: number;
  #saving: Promise<void> = Promise.resolve();

  constructor(file: string, deps: PressureTrackerDeps) {
    this.#file = file;
    this.#deps = deps;
    this.#savedAtMs = deps.clock.monotonic();
  }

  get strains(): Strain[] {
    return this.#record.strains;
  }

  /** Loads the state saved by the previous daemon run. Never rejects. */
  async load(): Promise<void> {
    try {
      const { strains, disks } = codec.decode(await readFile(this.#file));
      this.#record = {
        strains: this.#withoutIgnored(strains),
        disks: disks.filter(isValidHistory),
      };
    } catch (err) {
      if (errnoCode(err) === "ENOENT") return;
      this.#deps.log.warn({ err }, "could not read the disk usage history; starting a new one");
    }
  }

  /** Returns whether `strains` has changed. */
  add(sample: HostSample): boolean {
    const { elapsedMs: lengthMs, volumes, isBusy } = sample;
    const growth = Object.fromEntries(
      volumes.map(({ name, bytes }) => [name, bytes - (this.#sizes.get(name) ?? bytes)]),
    );
    this.#sizes = new Map(volumes.map(({ name, bytes }) => [name, bytes]));
    const disks = sample.disks.map((disk) => {
      const history = this.#record.disks.find(({ folder }) => folder === disk.folder);
      const spans = withSpan(history?.spans ?? [], {
        lengthMs,
        lowBytes: disk.usedBytes,
        highBytes: disk.usedBytes,
        busyMs: isBusy ? lengthMs : 0,
        busyBytes: isBusy ? disk.usedBytes - (history?.spans[0]?.highBytes ?? disk.usedBytes) : 0,
        growth: disk.hasVolumes ? growth : {},
      });
      return { ...disk, spans, forecast: nextForecast(history?.forecast ?? null, spans, disk) };
    });
    const stackOf = (volume: string) => volumes.find(({ name }) => name === volume)?.stack ?? "";
    const strains = this.#withoutIgnored(
      evaluatePressure({ ...sample, disks, stackOf }, this.strains),
    );
    const tokens = Math.min(
      changeBudget.tokensMax,
      this.#reportTokens + lengthMs / changeBudget.refillMs,
    );
    const hasChanged =
      !isDeepStrictEqual(strains, this.strains) && mayReport(this.strains, strains, tokens);
    this.#reportTokens = hasChanged ? Math.max(0, tokens - 1) : tokens;
    this.#record = { strains: hasChanged ? strains : this.strains, disks };
    if (hasChanged || this.#deps.clock.monotonic() - this.#savedAtMs >= saveEveryMs)
      void this.save();
    return hasChanged;
  }

  /** Never rejects, since the disk may well be full. */
  save(): Promise<void> {
    const { disk, clock, log } = this.#deps;
    this.#savedAtMs = clock.monotonic();
    const write = () => writeFileAtomic(this.#file, codec.encode(this.#record), 0o600);
    this.#saving = this.#saving
      .then(() => disk.runIfHealthy(write))
      .catch((err: unknown) => log.debug({ err }, "could not save the past of the disks"));
    return this.#saving;
  }

  #withoutIgnored(strains: readonly Strain[]): Strain[] {
    return strains.filter(({ kind }) => !this.#deps.ignoredStrains.includes(kind));
  }
}

function isValidHistory({ spans, forecast }: DiskPast): boolean {
  const areSpansValid = spans.every((span) => span.lengthMs > 0 && span.lowBytes <= span.highBytes);
  const isForecastValid =
    !forecast || (forecast.bytesPerMs > 0 && forecast.windowMs > 0 && forecast.ageMs >= 0);
  return areSpansValid && isForecastValid;
}
