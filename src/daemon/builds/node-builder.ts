import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { ClusterError, errorMessage } from "../../base/errors.ts";
import { newContainerId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import { buildImage } from "../../image/build/build-image.ts";
import { Buildah, removeFolder } from "../../image/build/buildah/buildah.ts";
import type { BuildRequest } from "../../model/images/build-request.ts";
import type { BuildCaller, LocalBuilder } from "../../rest/backend/builder.ts";
import { cgroupFolders, removeCgroups } from "../../runtime/cgroups/cgroup-paths.ts";
import { Limiter } from "../../runtime/limiter.ts";
import { folderSize } from "../../worker/volumes/folder-size.ts";
import type { LocalEvents } from "../api/local-events.ts";
import type { ClusterMembership } from "../cluster/cluster-membership.ts";
import type { DaemonConfig } from "../config/config.ts";
import type { HostParts } from "../host-parts.ts";
import { openBuildNetwork } from "./build-network.ts";

/** The maximum number of concurrent builds. Additional builds wait. */
const buildsMax = 8;
const diskFullText = /no space left on device|disk quota exceeded/i;

export interface NodeBuilderDeps {
  readonly config: Pick<DaemonConfig, "dataRoot" | "execRoot" | "cgroupParent">;
  readonly host: Pick<HostParts, "images" | "localNetworks" | "runtime">;
  readonly events: LocalEvents;
  readonly swarm: Pick<ClusterMembership, "member">;
  readonly random: Random;
  readonly log: Logger;
}

/** Gives each build its folders, network and cgroup, removes them afterwards, and maintains the build cache. */
export class NodeBuilder implements LocalBuilder {
  readonly #deps: NodeBuilderDeps;
  readonly #cache: string;
  /** Contains a folder for each running build. */
  readonly #work: string;
  readonly #buildah: Buildah;
  readonly #limiter = new Limiter(buildsMax);
  /** Keeps builds from starting during cache maintenance. The cache is only maintained while no build runs. */
  readonly #cacheLock = new KeyedMutex();
  #running = 0;
  #hasLeftovers = false;
  #mustClear = false;

  private constructor(deps: NodeBuilderDeps) {
    this.#deps = deps;
    this.#cache = join(deps.config.dataRoot, "build/cache");
    this.#work = join(deps.config.dataRoot, "build/work");
    this.#buildah = new Buildah(this.#cache, process.env);
  }

  /** Returns immediately, and cleans up after the previous daemon's builds in the background. */
  static start(deps: NodeBuilderDeps): NodeBuilder {
    const builder = new NodeBuilder(deps);
    void builder.#cleanUp(async () => {
      const interrupted = await readdir(builder.#work).catch(() => []);
      // Buildah does not sync its layers to the disk, so they may be incomplete if the machine has crashed.
      if (interrupted.length > 0) await builder.#buildah.clear();
      for (const id of interrupted) await builder.#removeWorkspace(id);
    });
    return builder;
  }

  async build(request: BuildRequest, archive: Readable, caller: BuildCaller): Promise<string> {
    return await this.#limiter.run(async () => {
      caller.signal.throwIfAborted();
      const id = newContainerId(this.#deps.random);
      try {
        await this.#cacheLock.run("", async () => {
          this.#running += 1;
          await mkdir(this.#workspaceOf(id).cwd, { recursive: true, mode: 0o700 });
          await this.#buildah.prepare();
        });
        return await this.#build(id, request, archive, caller);
      } catch (error) {
        this.#hasLeftovers ||= caller.signal.aborted;
        throw diskFullText.test(errorMessage(error)) ? this.#diskFull(error) : error;
      } finally {
        this.#running -= 1;
        await this.#cleanUp(() => this.#removeWorkspace(id));
        await this.#cleanUp(() => this.#tidyCache());
      }
    });
  }

  async cacheBytes(): Promise<number> {
    return await folderSize(this.#cache);
  }

  async prune(): Promise<number> {
    return await this.#cacheLock.run("", async () => {
      if (this.#running > 0) return 0;
      const bytes = await this.cacheBytes();
      await this.#buildah.clear();
      return bytes;
    });
  }

  async #build(
    id: string,
    request: BuildRequest,
    archive: Readable,
    caller: BuildCaller,
  ): Promise<string> {
    const { host, events } = this.#deps;
    const workspace = this.#workspaceOf(id);
    await mkdir(workspace.runFolder, { recursive: true, mode: 0o700 });
    const network = await openBuildNetwork(id, request, host.localNetworks);
    try {
      const deps = {
        ...workspace,
        ...caller,
        network,
        images: host.images,
        buildah: this.#buildah,
      };
      const image = await buildImage(request, archive, deps);
      for (const name of request.tags) events.emit("image", "tag", image.id, { name });
      return image.id;
    } finally {
      await this.#cleanUp(() => host.localNetworks.close(id));
    }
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

  async #tidyCache(): Promise<void> {
    if (this.#running > 0) return;
    const buildah = this.#buildah;
    if (this.#mustClear) await buildah.clear();
    else if (this.#hasLeftovers) await buildah.removeLeftovers().catch(() => buildah.clear());
    this.#mustClear = false;
    this.#hasLeftovers = false;
  }

  #diskFull(cause: unknown): ClusterError {
    this.#mustClear = true;
    const advice = `The build cache is being removed; if that is not enough, free space in ${this.#deps.config.dataRoot}`;
    return new ClusterError("RESOURCE_EXHAUSTED", `${errorMessage(cause)}. ${advice}`, { cause });
  }

  async #cleanUp(work: () => Promise<void>): Promise<void> {
    await this.#cacheLock.run("", work).catch((error: unknown) => {
      this.#deps.log.warn({ err: errorMessage(error) }, "could not clean up after a build");
    });
  }
}
