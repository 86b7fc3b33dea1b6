import type { Readable } from "node:stream";
import { ClusterError } from "../../base/errors.ts";
import type { ContainerConfig } from "../../model/containers/container-config.ts";
import type {
  AttachOptions,
  ChangedPathData,
  ContainerData,
  ContainerLogEntry,
  ContainerLogOptions,
  ContainerStatsData,
  ContainerUpdateOptions,
  ExecOptions,
  LocalContainers,
  PathStatData,
  StdioSession,
} from "../../rest/backend/containers.ts";
import { ContainerFiles } from "../../worker/containers/container-files.ts";
import type { Copies } from "../../worker/volumes/copies/copies.ts";
import { whileUnsealed } from "../../worker/volumes/copies/while-unsealed.ts";
import type { ContainerAdapter } from "./container-adapter.ts";
import { statsData } from "./container-stats.ts";
import { type TopTable, topTable } from "./container-top.ts";
import { StandaloneAdapter, type StandaloneAdapterDeps } from "./standalone-adapter.ts";
import { TaskAdapter, type TaskAdapterDeps } from "./task-adapter.ts";

type Deps = StandaloneAdapterDeps & TaskAdapterDeps & { readonly copies: Copies };
type StopOptions = Parameters<ContainerAdapter["stop"]>[1];
type WaitCondition = Parameters<ContainerAdapter["wait"]>[1];

/**
 * All containers of this node for the API. What only needs a running process is the same for both kinds, and
 * is done here.
 */
export class NodeContainers implements LocalContainers {
  readonly #deps: Deps;
  readonly #standalone: StandaloneAdapter;
  readonly #tasks: TaskAdapter;
  readonly #files: ContainerFiles;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#standalone = new StandaloneAdapter(deps);
    this.#tasks = new TaskAdapter(deps);
    this.#files = new ContainerFiles(deps.runtime);
  }

  async list(): Promise<readonly ContainerData[]> {
    return [...(await this.#standalone.list()), ...(await this.#tasks.list())];
  }

  async create(
    name: string,
    options: ContainerConfig,
  ): Promise<{ id: string; warnings: readonly string[] }> {
    return await this.#standalone.create(name, options);
  }

  async start(id: string): Promise<void> {
    await this.#adapter(id).start(id);
  }

  async stop(id: string, options: StopOptions): Promise<void> {
    await this.#adapter(id).stop(id, options);
  }

  async restart(id: string, options: StopOptions): Promise<void> {
    await this.#adapter(id).restart(id, options);
  }

  async kill(id: string, signal: string): Promise<void> {
    await this.#adapter(id).kill(id, signal);
  }

  async remove(
    id: string,
    options: { readonly force: boolean; readonly volumes: boolean },
  ): Promise<void> {
    await this.#adapter(id).remove(id, options);
  }

  async wait(
    id: string,
    condition: WaitCondition,
    signal: AbortSignal,
  ): Promise<{ readonly exitCode: number; readonly error: string }> {
    return await this.#adapter(id).wait(id, condition, signal);
  }

  async pause(id: string): Promise<void> {
    await this.#adapter(id).pause(id);
  }

  async unpause(id: string): Promise<void> {
    await this.#adapter(id).unpause(id);
  }

  async rename(id: string, name: string): Promise<void> {
    await this.#adapter(id).rename(id, name);
  }

  async update(id: string, options: ContainerUpdateOptions): Promise<string[]> {
    return await this.#adapter(id).update(id, options);
  }

  async connect(id: string, endpoint: Parameters<ContainerAdapter["connect"]>[1]): Promise<void> {
    await this.#adapter(id).connect(id, endpoint);
  }

  async disconnect(id: string, network: string, force: boolean): Promise<void> {
    await this.#adapter(id).disconnect(id, network, force);
  }

  async attach(id: string, options: AttachOptions): Promise<StdioSession> {
    const { stdout, stderr, wait } = await this.#adapter(id).attach(id, options);
    return {
      pid: 0,
      stdout,
      stderr,
      wait,
      resize: (height, width) => this.resize(id, height, width),
      close() {
        stdout.destroy();
        stderr.destroy();
      },
    };
  }

  logs(id: string, options: ContainerLogOptions): AsyncIterable<ContainerLogEntry> {
    if (this.#deps.runtime.spec(id).log?.driver === "none") {
      throw new ClusterError("UNIMPLEMENTED", "configured logging driver does not support reading");
    }
    const { tail, sinceMs, untilMs, pattern, ...rest } = options;
    const { searches } = this.#deps.runtime.containerLogs;
    return this.#deps.runtime.logLines(id, {
      ...rest,
      ...(pattern && { search: searches.open(pattern, options.signal) }),
      ...(tail < 0 ? {} : { tail }),
      ...(sinceMs === undefined ? {} : { sinceMs }),
      ...(untilMs === undefined ? {} : { untilMs }),
    });
  }

  async top(id: string, psArgs: string): Promise<TopTable> {
    return await topTable(await this.#deps.runtime.usage.top(id), psArgs);
  }

  async stats(id: string): Promise<ContainerStatsData> {
    return statsData(await this.#deps.runtime.usage.stats(id));
  }

  async resize(id: string, height: number, width: number): Promise<void> {
    await this.#deps.runtime.resize(id, height, width);
  }

  async exec(id: string, options: ExecOptions): Promise<StdioSession> {
    const session = await this.#deps.runtime.exec(id, {
      args: options.args,
      env: options.env,
      cwd: options.workingDir,
      user: options.user,
      tty: options.tty,
      openStdin: options.stdin !== undefined,
      privileged: options.privileged,
      ...(options.consoleSize === undefined ? {} : { consoleSize: options.consoleSize }),
    });
    if (options.stdin === undefined) session.stdin.end();
    else options.stdin.pipe(session.stdin);
    return {
      pid: await session.pid(),
      stdout: session.stdout,
      stderr: session.stderr,
      wait: () => session.wait(),
      async resize(height, width) {
        session.resize(height, width);
      },
      close: () => void session.kill("SIGKILL").catch(() => {}),
    };
  }

  emit(id: string, action: string, attributes: Readonly<Record<string, string>>): void {
    this.#deps.events.emit("container", action, id, attributes);
  }

  async changes(id: string): Promise<readonly ChangedPathData[]> {
    return await this.#files.changes(id);
  }

  async writtenBytes(id: string): Promise<number> {
    return await this.#files.writtenBytes(id);
  }

  async statPath(id: string, path: string, signal: AbortSignal): Promise<PathStatData> {
    return await this.#files.stat(id, path, signal);
  }

  async readArchive(
    id: string,
    path: string,
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array>> {
    return await this.#files.read(id, path, signal);
  }

  async exportFiles(id: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array>> {
    return await this.#files.export(id, signal);
  }

  async writeArchive(
    id: string,
    path: string,
    archive: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly asUser: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    const { runtime, copies } = this.#deps;
    // Links in the container can lead from any path into any of its volumes.
    const names = runtime
      .spec(id)
      .mounts.flatMap((one) => (one.readOnly ? [] : (one.volume ?? [])));
    const sealed = new AbortController();
    await whileUnsealed(copies, names, {
      write: () =>
        this.#files.write(id, path, archive, options, AbortSignal.any([signal, sealed.signal])),
      interrupt: () => {
        archive.destroy();
        sealed.abort();
      },
    });
  }

  #adapter(id: string): ContainerAdapter {
    return this.#standalone.has(id) ? this.#standalone : this.#tasks;
  }
}
