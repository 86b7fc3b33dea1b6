import { join } from "node:path";
import type { Timer } from "../../../base/clock.ts";
import { readText } from "../../../base/read-text.ts";
import type { HostReport } from "../../../gen/skep/HostReport.ts";
import type { HostUsage } from "../../../gen/skep/HostUsage.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import type { TaskUsage } from "../../../gen/skep/TaskUsage.ts";
import type { VolumeSize } from "../../../gen/skep/VolumeSize.ts";
import { containerIdOf } from "../../../model/task-name.ts";
import { usageIntervalMs } from "../../../model/usage.ts";
import type { WorkerCore, WorkerPart } from "../../../worker/worker-platform.ts";
import type { VolumeAgent } from "../volumes/orders/volume-agent.ts";
import { type HostCounters, hostUsageBetween, readHostCounters } from "./host-counters.ts";
import { type Disk, readDisks } from "./read-disks.ts";
import { StrainWatch } from "./strain-watch.ts";
import { UsageMeter } from "./usage-meter.ts";
import { isPlainFolder, tasksByVolume, volumeSizes } from "./volume-sizes.ts";

/** The first look comes early, so that the first heartbeats have something to tell. */
const firstLookMs = 1_000;

export interface NodeMeterDeps extends WorkerCore {
  /** The folders whose disks are measured, beside that of the volumes. */
  readonly dataFolders: readonly string[];
  readonly ignoredStrains: readonly string[];
}

/** Measures this node's tasks, host and volumes. It looks at the host also while there is no leader. */
export class NodeMeter implements WorkerPart {
  readonly #deps: NodeMeterDeps;
  readonly #agent: VolumeAgent;
  readonly #tasks: UsageMeter;
  readonly #watch: StrainWatch;
  #usage: HostUsage | undefined;
  #disks: readonly Disk[] = [];
  #work = { isUnderWay: false, images: Number.POSITIVE_INFINITY };
  #reading: Promise<void> | undefined;
  #timer: Timer | undefined;

  constructor(deps: NodeMeterDeps, agent: VolumeAgent) {
    this.#deps = deps;
    this.#agent = agent;
    this.#watch = new StrainWatch(join(deps.stateDir, "strains"), deps);
    this.#tasks = new UsageMeter({
      statuses: () => deps.tasks().map(({ task, status }) => [task.id, status]),
      readerOf: (taskId) => deps.runtime.usage.counters(containerIdOf(taskId)),
      clock: deps.clock,
    });
  }

  /** Never rejects. */
  async start(): Promise<void> {
    await Promise.all([this.#watch.load(), this.#readDisks()]);
    this.#lookAfter(firstLookMs, readHostCounters(readText));
  }

  async stop(): Promise<void> {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    await this.#watch.save();
  }

  describe(): Pick<NodeDescription, "strains"> {
    const list = this.#watch.strains;
    return list.length > 0 ? { strains: { list } } : {};
  }

  /** See `UsageMeter.measure`. */
  measure(): Promise<TaskUsage[]> {
    return this.#tasks.measure();
  }

  /** The last look at the host, unless it was taken already. */
  takeHost(): HostReport | undefined {
    const usage = this.#usage;
    this.#usage = undefined;
    return usage && { usage, volumes: this.#volumeSizes() };
  }

  #lookAfter(delayMs: number, before: HostCounters): void {
    const { clock } = this.#deps;
    const sinceMs = clock.monotonic();
    this.#timer = clock.setTimer(delayMs, () => {
      const counters = readHostCounters(readText);
      this.#lookAfter(usageIntervalMs, counters);
      this.#deps.reportKills();
      const elapsedMs = clock.monotonic() - sinceMs;
      const look = () => this.#timer && this.#look(before, counters, elapsedMs);
      // A disk that has stalled must not hide the other figures.
      if (this.#reading !== undefined) look();
      else void this.#readDisks().then(look);
    });
  }

  #readDisks(): Promise<void> {
    this.#reading = readDisks(this.#deps.dataFolders, this.#agent.copies.root).then((disks) => {
      this.#disks = disks;
      this.#reading = undefined;
    });
    return this.#reading;
  }

  #look(before: HostCounters, counters: HostCounters, elapsedMs: number): void {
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
    // A pull may have ended since the last look, or fitted between the two.
    const images = this.#deps.images.storedImages().length;
    const isBusy = isUnderWay || this.#work.isUnderWay || images > this.#work.images;
    this.#work = { isUnderWay, images };
    if (this.#watch.add({ ...counters, elapsedMs, disks, volumes, isBusy }))
      this.#deps.describeAgain();
  }

  #volumeSizes(): VolumeSize[] {
    const { copies, sizes } = this.#agent;
    const tasksOf = tasksByVolume(
      this.#deps.tasks().map(({ task }) => task),
      this.#deps.volumes.users.all(),
    );
    const anonymous = [...tasksOf]
      .filter(([name]) => /^[0-9a-f]{64}$/.test(name) && !copies.underName(name))
      .flatMap(([name, tasks]) => (tasks.every((task) => isPlainFolder(name, task)) ? name : []));
    sizes.alsoMeasure(
      anonymous.map((name) => ({ name, dataPath: join(copies.root, name, "_data") })),
    );
    return volumeSizes(copies.all(), anonymous, tasksOf, (id) => sizes.exactOf(id));
  }
}
