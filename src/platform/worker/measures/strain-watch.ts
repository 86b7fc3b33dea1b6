import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { writeFileAtomic } from "../../../base/atomic-file.ts";
import type { Clock } from "../../../base/clock.ts";
import { errnoCode } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import type { DiskPast } from "../../../gen/skep/DiskPast.ts";
import type { Strain } from "../../../gen/skep/Strain.ts";
import type { StrainRecord, StrainRecordInput } from "../../../gen/skep/StrainRecord.ts";
import type { VolumeSize } from "../../../gen/skep/VolumeSize.ts";
import { messageCodec } from "../../../rpc/load-proto.ts";
import type { DiskHealth } from "../../../worker/pressure/disk-health.ts";
import { withSpan } from "./disk-spans.ts";
import { nextForecast } from "./forecast-disk.ts";
import { changeBudget, type HostFacts, judgeStrains, mayReport } from "./judge-strains.ts";
import type { Disk } from "./read-disks.ts";

/** A crash loses so much of the disks' past. */
const saveEveryMs = 1_800_000;
const codec = messageCodec<StrainRecordInput, StrainRecord>("StrainRecord");

export interface StrainWatchDeps {
  /** The kinds that are never reported. */
  readonly ignoredStrains: readonly string[];
  readonly disk: Pick<DiskHealth, "unlessSick">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** One look at the host. */
export interface HostSample extends Pick<HostFacts, "cores" | "load" | "longLoad"> {
  readonly elapsedMs: number;
  /** The fullest first. */
  readonly disks: readonly Disk[];
  readonly volumes: readonly VolumeSize[];
  /** Whether the node has written an image or received a volume since the last look. */
  readonly isBusy: boolean;
}

/** Knows the strains of this node's host, and keeps them and the past of its disks in a file. */
export class StrainWatch {
  readonly #file: string;
  readonly #deps: StrainWatchDeps;
  #record: StrainRecord = { strains: [], disks: [] };
  #sizes = new Map<string, number>();
  #changesLeft = changeBudget.savedMax;
  #savedAtMs: number;
  #saving: Promise<void> = Promise.resolve();

  constructor(file: string, deps: StrainWatchDeps) {
    this.#file = file;
    this.#deps = deps;
    this.#savedAtMs = deps.clock.monotonic();
  }

  get strains(): Strain[] {
    return this.#record.strains;
  }

  /** Goes on where the previous daemon has stopped. Never rejects. */
  async load(): Promise<void> {
    try {
      const { strains, disks } = codec.decode(await readFile(this.#file));
      this.#record = { strains: this.#wanted(strains), disks: disks.filter(isSound) };
    } catch (err) {
      if (errnoCode(err) === "ENOENT") return;
      this.#deps.log.warn({ err }, "could not read the past of the disks; it begins anew");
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
      const past = this.#record.disks.find(({ folder }) => folder === disk.folder);
      const spans = withSpan(past?.spans ?? [], {
        lengthMs,
        lowBytes: disk.usedBytes,
        highBytes: disk.usedBytes,
        busyMs: isBusy ? lengthMs : 0,
        busyBytes: isBusy ? disk.usedBytes - (past?.spans[0]?.highBytes ?? disk.usedBytes) : 0,
        growth: disk.hasVolumes ? growth : {},
      });
      return { ...disk, spans, forecast: nextForecast(past?.forecast ?? null, spans, disk) };
    });
    const stackOf = (volume: string) => volumes.find(({ name }) => name === volume)?.stack ?? "";
    const strains = this.#wanted(judgeStrains({ ...sample, disks, stackOf }, this.strains));
    const left = Math.min(
      changeBudget.savedMax,
      this.#changesLeft + lengthMs / changeBudget.everyMs,
    );
    const hasChanged =
      !isDeepStrictEqual(strains, this.strains) && mayReport(this.strains, strains, left);
    this.#changesLeft = hasChanged ? Math.max(0, left - 1) : left;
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
      .then(() => disk.unlessSick(write))
      .catch((err: unknown) => log.debug({ err }, "could not save the past of the disks"));
    return this.#saving;
  }

  #wanted(strains: readonly Strain[]): Strain[] {
    return strains.filter(({ kind }) => !this.#deps.ignoredStrains.includes(kind));
  }
}

function isSound({ spans, forecast }: DiskPast): boolean {
  const { bytesPerMs = 1, windowMs = 1, ageMs = 0 } = forecast ?? {};
  const areSound = spans.every((span) => span.lengthMs > 0 && span.lowBytes <= span.highBytes);
  return areSound && bytesPerMs > 0 && windowMs > 0 && ageMs >= 0;
}
