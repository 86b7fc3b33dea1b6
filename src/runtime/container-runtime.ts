import { constants } from "node:fs";
import { writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import type { Writable } from "node:stream";
import { untilAborted } from "../base/async/deadline.ts";
import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import { runAll } from "../base/async/run-all.ts";
import { tryCommand } from "../base/command.ts";
import { ClusterError, isShortage } from "../base/errors.ts";
import { newId } from "../base/ids.ts";
import { unmount } from "../base/kernel/linux.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { LogConfig } from "../model/containers/log-config.ts";
import { cgroupFolders, removeCgroups } from "./cgroups/cgroup-paths.ts";
import { type CounterReader, counterReader } from "./cgroups/counters.ts";
import { type ContainerStats, cgroupReader, readStats } from "./cgroups/stats.ts";
import { readSupplies } from "./cgroups/supply.ts";
import { listProcesses, type ProcessRow } from "./cgroups/top.ts";
import { readContainers } from "./container/adopt-containers.ts";
import { openAttachInput } from "./container/attach-input.ts";
import { Container } from "./container/container.ts";
import { ContainerLogs } from "./container/container-logs.ts";
import { type StoredSpec, withoutSecrets, writeSpec } from "./container/container-record.ts";
import { destroyContainer, endRun } from "./container/destroy-container.ts";
import { ExitWatcher } from "./container/exit-watcher.ts";
import { hasUserPaths, type MakerDeps, makeContainer } from "./container/make-container.ts";
import { openFreezer } from "./container/open-freezer.ts";
import type { ProcessIdentity } from "./container/process-identity.ts";
import { recordExit, unknownExit } from "./container/record-exit.ts";
import { startContainer } from "./container/start-container.ts";
import {
  killForRemoval,
  type StopDeps,
  type StopOptions,
  signalContainer,
  stopContainer,
} from "./container/stop-container.ts";
import { validateContainerId } from "./container-paths.ts";
import type { ContainerInfo, ContainerSpec, ExecSpec, ExitStatus } from "./container-spec.ts";
import { DebugContainers } from "./debug/debug-containers.ts";
import type { ExecSession } from "./exec/exec.ts";
import { execIn } from "./exec/exec-in.ts";
import type { VolumeFreezer } from "./freezer/volume-freezer.ts";
import type { HostFacts } from "./host-facts.ts";
import { Limiter } from "./limiter.ts";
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
  readonly #deps: MakerDeps;
  readonly #log: Logger;
  readonly #random: Random;
  readonly #containers = new Map<string, Container>();
  readonly #mutex = new KeyedMutex();
  // More concurrent launches would only slow each other down.
  readonly #limiter = new Limiter(Math.max(2, availableParallelism() * 2));
  readonly #watcher: ExitWatcher;
  readonly #stopDeps: StopDeps;
  /** Containers that can be started again and keep their writable layer. */
  readonly reusable: ReusableContainers;
  readonly steps: StepRunner;
  readonly debug: DebugContainers;
  readonly containerLogs: ContainerLogs;
  readonly freezer: VolumeFreezer;
  readonly apparmor: MakerDeps["apparmor"];
  readonly cdi: MakerDeps["cdi"];

  private constructor(
    deps: MakerDeps,
    { log, random, logDefaults, disk }: ContainerRuntimeOptions,
  ) {
    this.#deps = deps;
    this.apparmor = deps.apparmor;
    this.cdi = deps.cdi;
    this.steps = new StepRunner(deps);
    this.debug = new DebugContainers(deps, (id) => this.#running(id));
    this.#log = log;
    this.#random = random;
    this.containerLogs = new ContainerLogs(deps.clock, log, logDefaults);
    this.freezer = openFreezer(this.#containers, this.debug.running, deps);
    this.#stopDeps = { freezer: this.freezer, clock: deps.clock, log, disk };
    this.reusable = new ReusableContainers({
      ...deps,
      freezer: this.freezer,
      containers: this.#containers,
      mutex: this.#mutex,
      logs: this.containerLogs,
      limiter: this.#limiter,
      cgroupOf: (id) => this.#cgroupOf(id),
    });
    const checkExits = (id?: string) => this.#recordExits(id);
    this.#watcher = new ExitWatcher(deps.layout.exits, { checkExits, clock: deps.clock, log });
  }

  /** Checks the host, takes over the containers of the previous daemon process, and removes incomplete ones. */
  static async open(options: ContainerRuntimeOptions): Promise<ContainerRuntime> {
    const runtime = new ContainerRuntime(await prepareHost(options), options);
    await runtime.freezer.thawLeftovers();
    await runtime.#adopt();
    runtime.#watcher.start();
    await runtime.#recordExits();
    return runtime;
  }

  get host(): HostFacts {
    return this.#deps.host;
  }

  /** The bytes that containers can still take before the kernel has to swap or kill. */
  async freeMemory(): Promise<number> {
    const supplies = await readSupplies("memory", this.host.cgroupVersion, this.#deps.cgroupParent);
    return Math.min(...supplies.map(({ free }) => free));
  }

  /** Undefined without `--userns-remap`. */
  get remap(): UserRemap | undefined {
    return this.#deps.remap;
  }

  /** Stops watching the containers, which keep running. Without containers, removes the shared cgroup and tmpfs. */
  async close(): Promise<void> {
    this.#watcher.stop();
    await this.containerLogs.stop();
    if (this.#containers.size > 0) return;
    unmount(this.#deps.layout.secrets);
    this.#deps.remap?.close();
    await removeCgroups(cgroupFolders(this.#deps.host.cgroupVersion, this.#deps.cgroupParent));
  }

  /** Removes all containers, mounts and cgroups of this daemon. The runtime cannot be used afterwards. */
  async removeAll(): Promise<void> {
    for (const id of [...this.#containers.keys()]) await this.remove(id, { force: true });
    await this.close();
  }

  /** All containers, in any state. */
  list(): readonly ContainerInfo[] {
    return [...this.#containers.values()].map((container) => container.info);
  }

  find(id: string): ContainerInfo | undefined {
    return this.#containers.get(id)?.info;
  }

  conmonOf(id: string): ProcessIdentity | undefined {
    const record = this.#containers.get(id)?.record;
    return record?.exit === undefined ? record?.conmon : undefined;
  }

  /** Throws NOT_FOUND. */
  info(id: string): ContainerInfo {
    return this.#get(id).info;
  }

  /** Creates a container, which then waits for `start`. Throws ALREADY_EXISTS; INTERNAL with the message of runc. */
  async create({ log, ...rest }: ContainerSpec): Promise<void> {
    const spec = log === undefined ? rest : { ...rest, log: this.containerLogs.withDefaults(log) };
    validateContainerId(spec.id);
    await this.#mutex.run(spec.id, async () => {
      if (this.#containers.has(spec.id)) {
        throw new ClusterError("ALREADY_EXISTS", `container ${spec.id} exists already`);
      }
      const folders = this.#deps.layout.container(spec.id);
      try {
        const record = await this.#limiter.run(() => makeContainer(spec, folders, this.#deps), {
          mayBlock: hasUserPaths(spec),
        });
        this.#containers.set(spec.id, new Container(withoutSecrets(spec), folders, record));
        await this.containerLogs.watch(this.#get(spec.id));
      } catch (error) {
        await this.#destroy(spec.id).catch((err: unknown) =>
          this.#log.warn({ err, containerId: spec.id }, "could not clean up after a failed create"),
        );
        throw error;
      }
    });
  }

  /** Starts the program of a created container. */
  async start(id: string): Promise<{ pid: number; startedAtMs: number }> {
    return await this.#mutex.run(id, async () => {
      const container = this.#get(id);
      const { state } = container.info;
      if (state !== "created") {
        throw new ClusterError("FAILED_PRECONDITION", `container ${id} is ${state} already`);
      }
      const { runcPath, layout, clock } = this.#deps;
      const start = () => startContainer(container, { runcPath, runcRoot: layout.runcRoot, clock });
      return await this.freezer.betweenPauses(container.spec, start);
    });
  }

  /** Resolves when the container exits, or immediately if it has. Rejects with the signal's reason. */
  async wait(id: string, signal?: AbortSignal): Promise<ExitStatus> {
    const { exited } = this.#get(id);
    return await (signal === undefined ? exited : untilAborted(exited, signal));
  }

  /** Sets who is told when the OOM killer ends a process of this run: within 2 s, and before the container's exit. */
  onOom(id: string, listener: () => void): void {
    this.#containers.get(id)?.onOom(listener);
  }

  /** Sends a signal to the container's first process. Throws FAILED_PRECONDITION when it has exited. */
  async kill(id: string, signal: string): Promise<void> {
    await signalContainer(this.#get(id), signal, this.freezer);
  }

  /** Sends the stop signal and, after the grace period, SIGKILL. Succeeds for a container that has exited. */
  async stop(id: string, options: StopOptions): Promise<ExitStatus> {
    return await stopContainer(this.#get(id), options, this.#stopDeps);
  }

  /** Removes the container with all its files. Throws FAILED_PRECONDITION while it runs, unless forced. */
  async remove(id: string, options: { readonly force?: boolean } = {}): Promise<void> {
    await this.#mutex.run(id, async () => {
      const container = this.#get(id);
      if (container.info.state === "running" && options.force !== true) {
        throw new ClusterError("FAILED_PRECONDITION", `container ${id} is running; stop it first`);
      }
      await killForRemoval(container, this.#stopDeps);
      container.removing = true;
      await this.#destroy(id);
      container.setExit(unknownExit(this.#deps.clock.now()));
      this.#containers.delete(id);
    });
  }

  /** Runs another command in a running container. */
  async exec(id: string, exec: ExecSpec): Promise<ExecSession> {
    const container = this.#running(id);
    await this.freezer.thawed(container.spec);
    return await execIn(container, newId(this.#random), exec, this.#deps);
  }

  /** The container's output, oldest first. `follow` ends when the container exits, or when `until` resolves. */
  logs(
    id: string,
    options: LogOptions,
    until?: Promise<unknown>,
  ): AsyncGenerator<LogEntry, void, void> {
    return readLog(this.containerLogs.source(this.#get(id), until), options);
  }

  /** Like `logs`, but in whole lines, for readers that put a time or a name before each. */
  logLines(id: string, options: LineOptions): AsyncGenerator<LogEntry, void, void> {
    return readLines(this.containerLogs.source(this.#get(id)), options);
  }

  /** The current file of the container's log. */
  logPath(id: string): string {
    return this.#get(id).folders.log;
  }

  /** The container's standard input. Its output is read with `logs`. Throws FAILED_PRECONDITION without `openStdin`. */
  attachInput(id: string): Writable {
    const container = this.#running(id);
    if (!container.spec.openStdin) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `container ${id} was created without an open stdin`,
      );
    }
    return openAttachInput(container.folders.attachSocket, this.#deps.clock);
  }

  /** Sets the size of the container's terminal, in characters. */
  async resize(id: string, rows: number, columns: number): Promise<void> {
    const container = this.#running(id);
    if (!container.spec.tty) return;
    const flag = constants.O_WRONLY | constants.O_NONBLOCK;
    await writeFile(container.folders.resizePipe, `${rows} ${columns}\n`, { flag });
  }

  /** The current resource usage. */
  async stats(id: string): Promise<ContainerStats> {
    const { record } = this.#running(id);
    const { cgroupVersion } = this.#deps.host;
    const read = cgroupReader(cgroupVersion, this.#cgroupOf(id));
    return await readStats(cgroupVersion, read, record.process.pid, this.#deps.clock.now());
  }

  /** A cheap reader for regular measurements; undefined unless the container runs. */
  counters(id: string): CounterReader | undefined {
    const info = this.find(id);
    if (info?.state !== "running") return undefined;
    const pid = this.spec(id).hostNetwork === true ? 0 : info.pid;
    return counterReader(this.#deps.host.cgroupVersion, this.#cgroupOf(id), pid);
  }

  /** The running processes of the container. */
  async top(id: string): Promise<ProcessRow[]> {
    this.#running(id); // throws if the container does not run
    return await listProcesses(this.#deps.host.cgroupVersion, this.#cgroupOf(id));
  }

  /** The spec that the container was created from, without its secrets. */
  spec(id: string): StoredSpec {
    return this.#get(id).spec;
  }

  /** Records that the sources of a container's mounts were renamed. */
  async recordMounts(id: string, mounts: StoredSpec["mounts"]): Promise<void> {
    const container = this.#get(id);
    container.spec = { ...container.spec, mounts };
    await writeSpec(container.folders, { ...container.spec, files: [] });
  }

  /** The image layers that containers use. The image store must not remove them. */
  layerPathsInUse(): Set<string> {
    return new Set([...this.#containers.values()].flatMap(({ spec }) => spec.layerPaths));
  }

  /** Where the container's root file system is mounted on the host. Resolve paths below it with `openInRoot`. */
  rootfsPath(id: string): string {
    return this.#get(id).folders.rootfs;
  }

  #get(id: string): Container {
    const container = this.#containers.get(id);
    if (container === undefined) throw new ClusterError("NOT_FOUND", `no container ${id}`);
    return container;
  }

  #running(id: string): Container {
    const container = this.#get(id);
    if (container.info.state !== "running") {
      throw new ClusterError("FAILED_PRECONDITION", `container ${id} is not running`);
    }
    return container;
  }

  #cgroupOf(id: string): string {
    return `${this.#deps.cgroupParent}/${id}`;
  }

  /** Records the exit status of one container, or of all, if they have exited. */
  async #recordExits(id?: string): Promise<void> {
    const { clock, host, runcPath, layout } = this.#deps;
    const deps = {
      cgroupVersion: host.cgroupVersion,
      cgroupOf: (one: string) => this.#cgroupOf(one),
      now: () => clock.now(),
      killRest: (one: string) =>
        tryCommand(runcPath, ["--root", layout.runcRoot, "kill", "--all", one, "KILL"]),
    };
    const containers = id === undefined ? this.#containers.values() : [this.#containers.get(id)];
    await runAll(
      [...containers].map((container) => () => container && recordExit(container, deps)),
    );
  }

  /** Removes a container in any state, including an incomplete one. */
  async #destroy(id: string): Promise<void> {
    await this.containerLogs.forget(id);
    const hasExited = this.#containers.get(id)?.record.exit !== undefined;
    await destroyContainer(id, hasExited, { ...this.#deps, limiter: this.#limiter });
  }

  async #adopt(): Promise<void> {
    const { containers, incomplete, damaged } = await readContainers(this.#deps.layout);
    for (const id of damaged) {
      const folder = this.#deps.layout.container(id).data;
      this.#log.warn({ folder }, "a record of a container cannot be read; its files are kept");
      await endRun(id, false, { ...this.#deps, limiter: this.#limiter });
    }
    for (const id of incomplete) {
      this.#log.info({ containerId: id }, "removing an incomplete container");
      await this.#destroy(id);
    }
    for (const container of containers) {
      this.#containers.set(container.spec.id, container);
      await container.save().catch((error: unknown) => {
        if (!isShortage(error)) throw error; // The container may be what has filled the disk.
      });
      await this.containerLogs.watch(container);
    }
  }
}
