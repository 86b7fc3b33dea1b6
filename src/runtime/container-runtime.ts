import { constants } from "node:fs";
import { writeFile } from "node:fs/promises";
import type { Writable } from "node:stream";
import { untilAborted } from "../base/async/deadline.ts";
import { failedPrecondition } from "../base/errors.ts";
import { newId } from "../base/ids.ts";
import { unmount } from "../base/kernel/linux.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { LogConfig } from "../model/containers/log-config.ts";
import { readAvailability } from "./cgroups/availability.ts";
import { cgroupFolders, freezerFile, removeCgroups } from "./cgroups/cgroup-paths.ts";
import { openAttachInput } from "./container/attach-input.ts";
import { Container } from "./container/container.ts";
import { ContainerLogs } from "./container/container-logs.ts";
import { type StoredSpec, withoutSecrets, writeSpec } from "./container/container-record.ts";
import { ContainerTable } from "./container/container-table.ts";
import { ContainerUsage } from "./container/container-usage.ts";
import type { RuntimeDeps } from "./container/create-container.ts";
import { ExitWatcher } from "./container/exit-watcher.ts";
import type { ProcessIdentity } from "./container/process-identity.ts";
import { unknownExit } from "./container/record-exit.ts";
import { startContainer } from "./container/start-container.ts";
import {
  killForRemoval,
  type StopDeps,
  type StopOptions,
  signalContainer,
  stopContainer,
} from "./container/stop-container.ts";
import type { ContainerInfo, ContainerSpec, ExecSpec, ExitStatus } from "./container-spec.ts";
import { DebugContainers } from "./debug/debug-containers.ts";
import { type AbortableExec, execIn, killLeftoverProbes } from "./exec/exec.ts";
import { VolumeFreezer } from "./freezer/volume-freezer.ts";
import type { HostInfo } from "./host-info.ts";
import { attachGrace } from "./logs/deleted-files.ts";
import type { LogEntry } from "./logs/log-parser.ts";
import { type LogOptions, readLog } from "./logs/log-reader.ts";
import { type LineOptions, readLines } from "./logs/whole-lines.ts";
import { prepareHost, type RuntimeHostOptions } from "./prepare-host.ts";
import { ReusableContainers } from "./reusable-containers.ts";
import { StepRunner } from "./step-runner.ts";
import type { UserRemap } from "./userns/user-remap.ts";

export interface ContainerRuntimeOptions extends RuntimeHostOptions, Pick<StopDeps, "disk"> {
  /** The log settings of containers that have none of their own. */
  readonly logDefaults?: LogConfig;
  readonly log: Logger;
  readonly random: Random;
}

/**
 * Runs containers with conmon and runc. Containers outlive this process, and `open` takes them over again.
 * Methods throw NOT_FOUND for an unknown id and FAILED_PRECONDITION when the container is in the wrong state.
 */
export class ContainerRuntime {
  readonly #deps: RuntimeDeps;
  readonly #log: Logger;
  readonly #random: Random;
  readonly #table: ContainerTable;
  readonly #watcher: ExitWatcher;
  readonly #stopDeps: StopDeps;
  /** Containers that can be started again and keep their writable layer. */
  readonly reusable: ReusableContainers;
  readonly usage: ContainerUsage;
  /** Runs build steps. */
  readonly steps: StepRunner;
  readonly debug: DebugContainers;
  readonly containerLogs: ContainerLogs;
  /** Freezes the containers that use a volume, for a consistent backup. */
  readonly freezer: VolumeFreezer;
  readonly apparmor: RuntimeDeps["apparmor"];
  readonly cdi: RuntimeDeps["cdi"];

  private constructor(
    deps: RuntimeDeps,
    { log, random, logDefaults, disk }: ContainerRuntimeOptions,
  ) {
    this.#deps = deps;
    this.apparmor = deps.apparmor;
    this.cdi = deps.cdi;
    this.steps = new StepRunner(deps);
    this.debug = new DebugContainers(deps, (id) => this.#table.running(id));
    this.#log = log;
    this.#random = random;
    this.containerLogs = new ContainerLogs(deps.clock, log, logDefaults);
    this.#table = new ContainerTable(deps, this.containerLogs, log);
    this.usage = new ContainerUsage(this.#table, deps);
    this.freezer = new VolumeFreezer({
      running: () => [
        ...this.debug.running,
        ...this.list().flatMap(({ id, state }) => (state === "running" ? this.spec(id) : [])),
      ],
      freezerFileOf: (id) => freezerFile(deps.host.cgroupVersion, this.#table.cgroupOf(id)),
      record: deps.layout.frozen,
      clock: deps.clock,
    });
    this.#stopDeps = { freezer: this.freezer, clock: deps.clock, log, disk };
    this.reusable = new ReusableContainers({
      ...deps,
      freezer: this.freezer,
      table: this.#table,
      logs: this.containerLogs,
    });
    const checkExits = (id?: string) => this.#table.recordExits(id);
    this.#watcher = new ExitWatcher(deps.layout.exits, { checkExits, clock: deps.clock, log });
  }

  /** Checks the host, takes over the containers of the previous daemon process, and removes incomplete ones. */
  static async open(options: ContainerRuntimeOptions): Promise<ContainerRuntime> {
    const runtime = new ContainerRuntime(await prepareHost(options), options);
    await runtime.freezer.thawLeftovers();
    await runtime.#table.adopt();
    const containers = [...runtime.#table.byId.values()];
    await Promise.all(containers.map((container) => killLeftoverProbes(container, runtime.#deps)));
    runtime.#watcher.start();
    await runtime.#table.recordExits();
    return runtime;
  }

  get host(): HostInfo {
    return this.#deps.host;
  }

  /** The bytes that containers can still take before the kernel has to swap or kill. */
  async freeMemory(): Promise<number> {
    // One entry for the machine, and one for each cgroup limit above the containers.
    const levels = await readAvailability(
      "memory",
      this.host.cgroupVersion,
      this.#deps.cgroupParent,
    );
    return Math.min(...levels.map(({ free }) => free));
  }

  /** Undefined without `--userns-remap`. */
  get remap(): UserRemap | undefined {
    return this.#deps.remap;
  }

  /** Stops watching the containers, which keep running. Without containers, removes the shared cgroup and tmpfs. */
  async close(): Promise<void> {
    this.#watcher.stop();
    await this.containerLogs.stop();
    if (this.#table.byId.size > 0) return;
    unmount(this.#deps.layout.secrets);
    this.#deps.remap?.close();
    await removeCgroups(cgroupFolders(this.#deps.host.cgroupVersion, this.#deps.cgroupParent));
  }

  /** Removes all containers, mounts and cgroups of this daemon. The runtime cannot be used afterwards. */
  async removeAll(): Promise<void> {
    for (const id of [...this.#table.byId.keys()]) await this.remove(id, { force: true });
    await this.close();
  }

  /** All containers, in any state. */
  list(): readonly ContainerInfo[] {
    return [...this.#table.byId.values()].map((container) => container.info);
  }

  find(id: string): ContainerInfo | undefined {
    return this.#table.byId.get(id)?.info;
  }

  /** The conmon process of a container that has not exited. */
  conmonOf(id: string): ProcessIdentity | undefined {
    const record = this.#table.byId.get(id)?.record;
    return record?.exit === undefined ? record?.conmon : undefined;
  }

  /** Throws NOT_FOUND. */
  info(id: string): ContainerInfo {
    return this.#table.get(id).info;
  }

  /** Creates a container, which then waits for `start`. Throws ALREADY_EXISTS; INTERNAL with the message of runc. */
  async create({ log, ...rest }: ContainerSpec): Promise<void> {
    const spec = log === undefined ? rest : { ...rest, log: this.containerLogs.withDefaults(log) };
    await this.#table.withNewId(spec.id, async (folders) => {
      try {
        const record = await this.#table.create(spec, folders);
        this.#table.byId.set(spec.id, new Container(withoutSecrets(spec), folders, record));
        await this.containerLogs.watch(this.#table.get(spec.id));
      } catch (error) {
        await this.#table
          .destroy(spec.id)
          .catch((err: unknown) =>
            this.#log.warn(
              { err, containerId: spec.id },
              "could not clean up after a failed create",
            ),
          );
        throw error;
      }
    });
  }

  /** Starts the program of a created container. */
  async start(id: string): Promise<{ pid: number; startedAtMs: number }> {
    return await this.#table.mutex.run(id, async () => {
      const container = this.#table.get(id);
      const { state } = container.info;
      if (state !== "created") {
        throw failedPrecondition(`container ${id} is ${state} already`);
      }
      const start = () => startContainer(container, this.#deps);
      // Wait for any backup freeze of the container's volumes to end.
      return await this.freezer.betweenPauses(container.spec, start);
    });
  }

  /** Resolves when the container exits, or immediately if it has. Rejects with the signal's reason. */
  async wait(id: string, signal?: AbortSignal): Promise<ExitStatus> {
    const { exited } = this.#table.get(id);
    return await (signal === undefined ? exited : untilAborted(exited, signal));
  }

  /** Sets the listener for OOM kills in the current run. It is called within 2 s, and before the exit is reported. */
  onOom(id: string, listener: () => void): void {
    this.#table.byId.get(id)?.onOom(listener);
  }

  /** Sends a signal to the container's first process. Throws FAILED_PRECONDITION when it has exited. */
  async kill(id: string, signal: string): Promise<void> {
    // SIGKILL does not wait for a thaw, so that a frozen process never runs again.
    const freezer = signal === "SIGKILL" ? undefined : this.freezer;
    await signalContainer(this.#table.get(id), signal, freezer);
  }

  /** Sends the stop signal and, after the grace period, SIGKILL. Succeeds for a container that has exited. */
  async stop(id: string, options: StopOptions): Promise<ExitStatus> {
    return await stopContainer(this.#table.get(id), options, this.#stopDeps);
  }

  /** Removes the container with all its files. Throws FAILED_PRECONDITION while it runs, unless forced. */
  async remove(id: string, options: { readonly force?: boolean } = {}): Promise<void> {
    await this.#table.mutex.run(id, async () => {
      const container = this.#table.get(id);
      if (container.info.state === "running" && options.force !== true) {
        throw failedPrecondition(`container ${id} is running; stop it first`);
      }
      await killForRemoval(container, this.#stopDeps);
      container.removing = true;
      await this.#table.destroy(id);
      container.setExit(unknownExit(this.#deps.clock.now())); // Wakes waiters if no exit was recorded.
      this.#table.byId.delete(id);
    });
  }

  /** Runs another command in a running container. */
  async exec(id: string, exec: ExecSpec): Promise<AbortableExec> {
    const container = this.#table.running(id);
    await this.freezer.thawed(container.spec);
    return await execIn(container, newId(this.#random), exec, this.#deps);
  }

  /** The output for an attached client. `follow` ends when the container exits, or when `until` resolves. */
  logs(
    id: string,
    options: LogOptions,
    until?: Promise<unknown>,
  ): AsyncGenerator<LogEntry[], void, void> {
    const source = this.containerLogs.source(this.#table.get(id), until);
    return readLog({ ...source, grace: attachGrace }, options);
  }

  /** Like `logs`, but yields whole lines, for readers that prefix each with a timestamp or name. */
  logLines(id: string, options: LineOptions): AsyncGenerator<LogEntry[], void, void> {
    return readLines(this.containerLogs.source(this.#table.get(id)), options);
  }

  /** The current file of the container's log. */
  logPath(id: string): string {
    return this.#table.get(id).folders.log;
  }

  /** The container's standard input. Its output is read with `logs`. Throws FAILED_PRECONDITION without `openStdin`. */
  attachInput(id: string): Writable {
    return openAttachInput(this.#table.running(id), this.#deps.clock);
  }

  /** Sets the size of the container's terminal, in characters. */
  async resize(id: string, rows: number, columns: number): Promise<void> {
    const container = this.#table.running(id);
    if (!container.spec.tty) return;
    const flag = constants.O_WRONLY | constants.O_NONBLOCK;
    await writeFile(container.folders.resizePipe, `${rows} ${columns}\n`, { flag });
  }

  /** The spec that the container was created from, without its secrets. */
  spec(id: string): StoredSpec {
    return this.#table.get(id).spec;
  }

  /** Corrects a container's stored spec, not the container. The change holds in memory even if the write fails. */
  async amendSpec(
    id: string,
    change: Partial<Pick<StoredSpec, "mounts" | "imageId">>,
  ): Promise<void> {
    const container = this.#table.get(id);
    container.spec = { ...container.spec, ...change };
    await writeSpec(container.folders, { ...container.spec, files: [] });
  }

  /** The image layers that containers use. The image store must not remove them. */
  layerPathsInUse(): Set<string> {
    return new Set([...this.#table.byId.values()].flatMap(({ spec }) => spec.layerPaths));
  }

  /** Where the container's root file system is mounted on the host. Resolve paths below it with `openInRoot`. */
  rootfsPath(id: string): string {
    return this.#table.get(id).folders.rootfs;
  }
}
