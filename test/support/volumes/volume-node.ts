import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { Task } from "../../../src/gen/skep/Task.ts";
import type { VolumeOrder, VolumeOrderInput } from "../../../src/gen/skep/VolumeOrder.ts";
import { containerIdOf } from "../../../src/model/task-name.ts";
import { VolumeAgent } from "../../../src/platform/storage/worker/commands/volume-agent.ts";
import {
  type NeighbourTask,
  TaskVolumes,
} from "../../../src/platform/storage/worker/task-volumes.ts";
import { messageCodec } from "../../../src/rpc/load-proto.ts";
import type { PrepareMounts } from "../../../src/worker/volumes/mount-preparer.ts";
import type { VolumeUser } from "../../../src/worker/volumes/volume-users.ts";
import { Volumes } from "../../../src/worker/volumes/volumes.ts";
import { aTask } from "../fakes/builders.ts";
import { FakeClock } from "../fakes/fake-clock.ts";
import { until } from "../until.ts";

const orderCodec = messageCodec<VolumeOrderInput, VolumeOrder>("VolumeOrder");

/** Builds an order for the volume `data`. */
export function anOrder(given: VolumeOrderInput = {}): VolumeOrder {
  return orderCodec.decode(orderCodec.encode({ id: "data", name: "data", ...given }));
}

/** Builds a task of the service `db` that mounts the volume `data` at /data. */
export function aVolumeTask(id: string, readOnly = false): Task {
  const mounts = [{ type: "VOLUME", source: "data", target: "/data", readOnly } as const];
  return aTask({ id, serviceAnnotations: { name: "db" }, spec: { container: { mounts } } });
}

/** The real volume parts of a node on a temporary folder. Its containers and its clock are fakes. */
export class VolumeNode {
  readonly folder = mkdtempSync(join(tmpdir(), "skep-copies-"));
  readonly root = join(this.folder, "volumes");
  /** The only layer of the containers' image. */
  readonly layer = join(this.folder, "layer");
  readonly clock = new FakeClock();
  readonly containers = new Map<string, VolumeUser>();
  readonly tasks = new Map<string, NeighbourTask>();
  /** How often the inventory has changed. */
  reports = 0;
  #parts: { volumes: Volumes; agent: VolumeAgent; taskVolumes: TaskVolumes } | undefined;

  constructor() {
    for (const path of [this.root, this.layer]) mkdirSync(path);
  }

  get volumes(): Volumes {
    return must(this.#parts, "a started node").volumes;
  }

  get agent(): VolumeAgent {
    return must(this.#parts, "a started node").agent;
  }

  /** Starts the parts, as a new process of the daemon does. */
  async start(): Promise<void> {
    await this.#parts?.agent.stop();
    const common = { clock: this.clock, log: silentLogger };
    const volumes = new Volumes(
      { root: this.root, execRoot: join(this.folder, "exec") },
      { ...common, users: () => this.containers.values(), onVolume: () => {} },
    );
    const refreshDescription = () => {
      this.reports += 1;
    };
    const agent = new VolumeAgent({ ...common, volumes, refreshDescription });
    const tasks = () => [...this.tasks.values()];
    const taskVolumes = new TaskVolumes({ ...common, volumes, agent, tasks });
    this.#parts = { volumes, agent, taskVolumes };
    await volumes.sweep();
    await agent.start([]);
  }

  async close(): Promise<void> {
    await this.#parts?.agent.stop();
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** The reported copies, each as "name id state". */
  reported(): string[] {
    const copies = this.agent.inventory()?.copies ?? [];
    return copies.map(({ name, id, state }) => `${name} ${id} ${state}`).sort();
  }

  /** Waits without advancing the clock, so only for what the node does at once. */
  async untilReported(...want: string[]): Promise<void> {
    const text = want.sort((a, b) => (a < b ? -1 : 1)).join();
    await until(`the copies [${text}]`, 20_000, () => this.reported().join() === text, 2);
  }

  /** Advances the clock until the condition holds. */
  async untilLater(what: string, condition: () => unknown): Promise<void> {
    await until(what, 30_000, () => Boolean(condition()) || void this.clock.advance(1_000), 5);
  }

  /** Lets the node look at its volumes this often. */
  async look(times: number): Promise<void> {
    for (let round = 0; round < times; round += 1) {
      this.clock.advance(2_000);
      await until("the end of a look", 20_000, () => this.clock.pending > 0, 2);
    }
  }

  /** Creates the volume `data` with one file, and returns the id of its copy. */
  async fillData(text: string): Promise<string> {
    const { mountpoint, copyId } = await this.volumes.ensure("data");
    writeFileSync(join(mountpoint, "rows"), text);
    return must(copyId, "a copy id");
  }

  /** Makes a complete copy of `data` with one file, as a transfer does. */
  async receive(id: string, text: string): Promise<void> {
    const release = this.agent.copies.hold(id);
    const { dataPath } = await this.agent.copies.createIncoming({ id, name: "data", labels: {} });
    writeFileSync(join(dataPath, "rows"), text);
    await this.agent.copies.complete(id);
    release();
  }

  /** The content of that file in a folder below the root. */
  rowsIn(folder: string): string {
    return readFileSync(join(this.root, folder, "_data", "rows"), "utf8");
  }

  async prepareTask(task: Task): Promise<void> {
    this.tasks.set(task.id, { task, isStopping: false });
    const request = this.#request(containerIdOf(task.id), task);
    await this.#parts?.taskVolumes.prepare(request, task, new AbortController().signal);
    this.#setContainer(request, { isActive: true });
  }

  async startTask(task: Task): Promise<void> {
    const request = this.#request(containerIdOf(task.id), task);
    await this.#parts?.taskVolumes.beforeStart(request, task, new AbortController().signal);
    this.#setContainer(request, { isActive: true, isRunning: true });
  }

  async runTask(task: Task): Promise<void> {
    await this.prepareTask(task);
    await this.startTask(task);
  }

  /** Creates or starts a standalone container with the volume `data`. Its id is its name. */
  async runStandalone(name: string): Promise<void> {
    const request = this.#request(name, aVolumeTask(name));
    await this.volumes.prepare(request);
    this.#setContainer(request, { isActive: true, isRunning: true, standaloneName: name });
    this.volumes.copies.notify();
  }

  /** Ends the program of a task or a standalone container. The container stays. */
  async exit(id: string): Promise<void> {
    const containerId = this.tasks.has(id) ? containerIdOf(id) : id;
    const user = must(this.containers.get(containerId), "a container");
    this.containers.set(containerId, { ...user, isActive: false, isRunning: false });
    await this.#parts?.taskVolumes.release(containerId);
  }

  #request(containerId: string, task: Task): PrepareMounts {
    const mounts = task.spec?.container?.mounts ?? [];
    return { containerId, layerPaths: [this.layer], mounts, imageVolumes: [] };
  }

  #setContainer(
    { containerId, mounts }: PrepareMounts,
    state: Omit<VolumeUser, "containerId" | "volumes">,
  ): void {
    const volumes = mounts.map(({ source }) => source);
    const writable = mounts.filter(({ readOnly }) => !readOnly).map(({ source }) => source);
    this.containers.set(containerId, { containerId, volumes, writable, ...state });
  }
}
