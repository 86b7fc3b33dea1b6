import { mkdir, readdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ClusterError, errnoCode, errorMessage } from "../base/errors.ts";
import { newContainerId } from "../base/ids.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import { buildImage } from "../image/build/build-image.ts";
import { Buildah } from "../image/build/buildah/buildah.ts";
import { removeFolder } from "../image/folders.ts";
import type { ImageStore } from "../image/image-store.ts";
import type {
  BuildCacheUsage,
  BuildCaller,
  Builder,
  BuildRequest,
  BuildSource,
} from "../model/images/build-request.ts";
import { cgroupFolders, removeCgroups } from "../runtime/cgroups/cgroup-paths.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import { Limiter } from "../runtime/limiter.ts";
import type { ContainerNetworks } from "../worker/containers/container-networks.ts";
import { BuildCache } from "./build-cache.ts";
import { buildNetworkOpener } from "./build-network.ts";
import { remapStepCommand } from "./remap-step.ts";
import { type Member, swarmBases } from "./swarm-bases.ts";

/** The maximum number of concurrent builds. Additional builds wait. */
const buildsMax = 8;

export interface NodeBuilderDeps {
  readonly config: Readonly<
    Record<"dataRoot" | "execRoot" | "cgroupParent", string> & { buildCacheBytes: number }
  >;
  readonly host: {
    images: ImageStore;
    localNetworks: ContainerNetworks;
    runtime: ContainerRuntime;
  };
  readonly events: { emit(type: "image", action: "tag", id: string, of: { name: string }): void };
  readonly swarm: { member(): Member | undefined };
  readonly env: NodeJS.ProcessEnv;
  readonly random: Random;
  readonly log: Logger;
}

/** Gives each build its folders, network and cgroup, and removes them afterwards. */
export class NodeBuilder implements Builder {
  readonly #deps: NodeBuilderDeps;
  readonly #cache: BuildCache;
  /** Contains a folder for each running build. */
  readonly #work: string;
  readonly #buildah: Buildah;
  readonly #limiter = new Limiter(buildsMax);

  private constructor(deps: NodeBuilderDeps) {
    this.#deps = deps;
    this.#work = join(deps.config.dataRoot, "build/work");
    this.#buildah = new Buildah(join(deps.config.dataRoot, "build/cache"), deps.env);
    this.#cache = new BuildCache(this.#buildah, deps.config.buildCacheBytes, deps.log);
  }

  /** Returns immediately, and cleans up after the previous daemon's builds in the background. */
  static start(deps: NodeBuilderDeps): NodeBuilder {
    const builder = new NodeBuilder(deps);
    void builder.#cache.maintain(async () => {
      const interrupted = await readdir(builder.#work).catch(() => []);
      // Buildah does not sync its layers to the disk, so they may be incomplete if the machine has crashed.
      if (interrupted.length > 0) await builder.#buildah.clear();
      for (const id of interrupted) await builder.#removeWorkspace(id);
    });
    return builder;
  }

  async build(request: BuildRequest, source: BuildSource, caller: BuildCaller): Promise<string> {
    return await this.#limiter.run(async () => {
      caller.signal.throwIfAborted();
      const id = newContainerId(this.#deps.random);
      return await this.#cache.use(async () => {
        try {
          await mkdir(this.#workspaceOf(id).cwd, { recursive: true, mode: 0o700 });
          await this.#buildah.prepare();
          return await this.#build(id, request, source, caller);
        } catch (error) {
          if (caller.signal.aborted) this.#cache.noteKilledBuild();
          throw isDiskFull(error) ? this.#diskFull(error) : error;
        } finally {
          await this.#cleanUp(() => this.#removeWorkspace(id));
        }
      });
    });
  }

  async cacheUsage(): Promise<BuildCacheUsage> {
    const changedMs = (path: string) =>
      stat(path).then(
        ({ mtimeMs }) => mtimeMs,
        () => 0,
      );
    // The first build adds the cache to its parent, and each build adds and removes a folder of its own.
    const [createdMs = 0, lastUsedMs = 0] = await Promise.all(
      [dirname(this.#work), this.#work].map(changedMs),
    );
    const bytes = await this.#buildah.sizeBytes();
    return { bytes, createdMs, lastUsedMs, isInUse: this.#cache.isInUse };
  }

  async prune(): Promise<number> {
    return await this.#cache.prune();
  }

  async #build(
    id: string,
    request: BuildRequest,
    source: BuildSource,
    caller: BuildCaller,
  ): Promise<string> {
    const { host, events, swarm } = this.#deps;
    const workspace = this.#workspaceOf(id);
    await mkdir(workspace.runFolder, { recursive: true, mode: 0o700 });
    host.images.content.thread.prepare();
    const openNetwork = buildNetworkOpener(id, request, host.localNetworks);
    const ended = new AbortController();
    let closed: Promise<void> | undefined;
    const closeNetwork = () => {
      closed ??= this.#cleanUp(() => host.localNetworks.close(id));
      return closed;
    };
    try {
      const deps = {
        ...workspace,
        ...caller,
        openNetwork,
        remapCommand: this.#remapCommand(request),
        apparmorProfile: await host.runtime.apparmor.defaultProfile(),
        findInSwarm: swarmBases(() => swarm.member(), host.images),
        hold: (imageId: string) => host.images.hold(imageId, ended.signal),
        images: host.images,
        buildah: this.#buildah,
        onStepsDone: () => void closeNetwork(),
      };
      const image = await buildImage(request, source, deps);
      if (request.deploy?.isDryRun) return image.id;
      for (const name of request.tags) events.emit("image", "tag", image.id, { name });
      return image.id;
    } finally {
      ended.abort();
      await closeNetwork();
    }
  }

  #remapCommand({ networkMode }: BuildRequest): string[] {
    const { host, config } = this.#deps;
    if (host.runtime.remap === undefined) return [];
    if (networkMode === "host") {
      const message =
        "cannot share the host's network namespace when user namespaces are enabled; build without --network host";
      throw new ClusterError("INVALID_ARGUMENT", message);
    }
    const { maps, namespacePath, mountMapPath } = host.runtime.remap;
    const folder = join(config.execRoot, "build-step");
    return remapStepCommand({
      maps,
      namespacePath,
      mountMapPath,
      folder,
      layersFolder: this.#buildah.layersFolder,
    });
  }

  #workspaceOf(id: string): { cwd: string; runFolder: string; cgroup: string } {
    const { execRoot, cgroupParent } = this.#deps.config;
    const cgroup = `${cgroupParent}/build-${id}`;
    return { cwd: join(this.#work, id), runFolder: join(execRoot, "build", id), cgroup };
  }

  async #removeWorkspace(id: string): Promise<void> {
    const { cwd, runFolder, cgroup } = this.#workspaceOf(id);
    await removeFolder(runFolder);
    await removeCgroups(cgroupFolders(this.#deps.host.runtime.host.cgroupVersion, cgroup));
    await removeFolder(cwd);
  }

  #diskFull(cause: unknown): ClusterError {
    this.#cache.discard();
    this.#deps.host.images.upkeep.noteFullDisk();
    const advice = `The build cache is being removed; if that is not enough, free space in ${this.#deps.config.dataRoot}`;
    return new ClusterError("RESOURCE_EXHAUSTED", `${errorMessage(cause)}. ${advice}`, { cause });
  }

  async #cleanUp(work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not clean up after a build");
    });
  }
}

function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ["ENOSPC", "EDQUOT"].includes(errnoCode(error) ?? "") || isDiskFull(error.cause);
}
