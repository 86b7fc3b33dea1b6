import { join } from "node:path";
import type { Timer } from "../../../../base/clock.ts";
import { readText } from "../../../../base/read-text.ts";
import type { HostReport } from "../../../../gen/skep/HostReport.ts";
import type { HostUsage } from "../../../../gen/skep/HostUsage.ts";
import type { NodeDescription } from "../../../../gen/skep/NodeDescription.ts";
import type { TaskUsage } from "../../../../gen/skep/TaskUsage.ts";
import type { VolumeSize } from "../../../../gen/skep/VolumeSize.ts";
import { containerIdOf } from "../../../../model/task-name.ts";
import { usageIntervalMs } from "../../../../model/usage.ts";
import type { WorkerCore, WorkerPart } from "../../../../worker/worker-platform.ts";
import type { VolumeAgent } from "../../../storage/worker/commands/volume-agent.ts";
import { type HostCounters, hostUsageBetween, readHostCounters } from "./host-counters.ts";
import { PressureTracker } from "./pressure-tracker.ts";
import { type Disk, readDisks } from "./read-disks.ts";
import { UsageMeter } from "./usage-meter.ts";
import { isPlainFolder, tasksByVolume, volumeSizes } from "./volume-sizes.ts";

/** The first sample is taken early, so that the first heartbeats already carry metrics. */
const firstSampleMs = 1_000;

export interface NodeMeterDeps extends WorkerCore {
  /** The folders whose disks are measured, in addition to the volume root. */
  readonly dataFolders: readonly string[];
  /** The kinds of pressure condition that are never reported. */
  readonly ignoredStrains: readonly string[];
}

/** Collects metrics of this node's tasks, host and volumes. The host is sampled even while there is no leader. */
export class NodeMeter implements WorkerPart {
  readonly #deps: NodeMeterDeps;
  readonly #agent: VolumeAgent;
  readonly #tasks: UsageMeter;
  readonly #pressure: PressureTracker;
  #usage: HostUsage | undefined;
  #disks: readonly Disk[] = [];
  /** As of the previous sample: whether an image or volume was being received, and the number of images. */
  #lastActivity = { isUnderWay: false, images: Number.POSITIVE_INFINITY };
  #reading: Promise<void> | undefined;
  #timer: Timer | undefined;

  constructor(deps: NodeMeterDeps, agent: VolumeAgent) {
    this.#deps = deps;
    this.#agent = agent;
    this.#pressure = new PressureTracker(join(deps.stateDir, "strains"), deps);
    this.#tasks = new UsageMeter({
      statuses: () => deps.tasks().map(({ task, status }) => [task.id, status]),
      readerOf: (taskId) => deps.runtime.usage.counters(containerIdOf(taskId)),
      clock: deps.clock,
    });
  }

  /** Never rejects. */
  async start(): Promise<void> {
    await Promise.all([this.#pressure.load(), this.#readDisks()]);
    this.#scheduleSample(firstSampleMs, readHostCounters(readText));
  }

  async stop(): Promise<void> {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    await this.#pressure.save();
  }

  describe(): Pick<NodeDescription, "strains"> {
    const list = this.#pressure.strains;
    return list.length > 0 ? { strains: { list } } : {};
  }

  /** See `UsageMeter.measure`. */
  measure(): Promise<TaskUsage[]> {
    return this.#tasks.measure();
  }

  /** Consumes the latest host sample. Returns undefined until there is a new one. */
  takeHost(): HostReport | undefined {
    const usage = this.#usage;
    this.#usage = undefined;
    return usage && { usage, volumes: this.#volumeSizes() };
  }

  #scheduleSample(delayMs: number, before: HostCounters): void {
    const { clock } = this.#deps;
    const sinceMs = clock.monotonic();
    this.#timer = clock.setTimer(delayMs, () => {
      const counters = readHostCounters(readText);
      this.#scheduleSample(usageIntervalMs, counters);
      this.#deps.reportKills();
      const elapsedMs = clock.monotonic() - sinceMs;
      const record = () => {
        const isStopped = this.#timer === undefined;
        if (!isStopped) this.#recordSample(before, counters, elapsedMs);
      };
      // If the previous disk read is still hanging, record the other metrics without waiting for it.
      if (this.#reading !== undefined) record();
      else void this.#readDisks().then(record);
    });
  }

  #readDisks(): Promise<void> {
    this.#reading = readDisks(this.#deps.dataFolders, this.#agent.copies.root).then((disks) => {
      this.#disks = disks;
      this.#reading = undefined;
    });
    return this.#reading;
  }

  #recordSample(before: HostCounters, counters: HostCounters, elapsedMs: number): void {
    const disks = this.#disks;
    const volumes = this.#volumeSizes();
    this.#usage = {
      ...hostUsageBetween(before, counters, elapsedMs),
      diskUsedBytes: disks[0]?.usedBytes ?? Number.NaN,
      diskFreeBytes: disks[0]?.freeBytes ?? Number.NaN,
    };
    const isUnderWay =
      this.#deps.images.isBusy ||
      this.#agent.copies.all().some(({ state }) => state === "COPY_INCOMING");
    // A pull may have finished since the last sample, or run entirely between two samples.
    const images = this.#deps.images.storedImages().length;
    const isBusy =
      isUnderWay || this.#lastActivity.isUnderWay || images > this.#lastActivity.images;
    this.#lastActivity = { isUnderWay, images };
    if (this.#pressure.add({ ...counters, elapsedMs, disks, volumes, isBusy }))
      this.#deps.refreshDescription();
  }

  #volumeSizes(): VolumeSize[] {
    const { copies, sizes } = this.#agent;
    const tasksOf = tasksByVolume(
      this.#deps.tasks().map(({ task }) => task),
      this.#deps.volumes.users.all(),
    );
    // An anonymous volume is named by 64 hex digits.
    const anonymous = [...tasksOf]
      .filter(([name]) => /^[0-9a-f]{64}$/.test(name) && !copies.activeCopy(name))
      .flatMap(([name, tasks]) => (tasks.every((task) => isPlainFolder(name, task)) ? name : []));
    sizes.alsoMeasure(
      anonymous.map((name) => ({ name, dataPath: join(copies.root, name, "_data") })),
    );
    return volumeSizes(copies.all(), anonymous, tasksOf, (id) => sizes.exactOf(id));
  }
}
