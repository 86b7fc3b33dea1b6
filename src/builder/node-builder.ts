import { join } from "node:path";
import { type Clock, sleep } from "../base/clock.ts";
import { ClusterError, errnoCode, errorMessage, invalidArgument } from "../base/errors.ts";
import { newContainerId } from "../base/ids.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import type { ImageStore } from "../image/image-store.ts";
import type {
  BuildCacheUsage,
  BuildCaller,
  Builder,
  BuildRequest,
  BuildSource,
  PruneFilter,
} from "../model/images/build-request.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import { Limiter } from "../runtime/limiter.ts";
import type { ContainerNetworks } from "../worker/containers/container-networks.ts";
import { PulledBases } from "./bases/pulled-bases.ts";
import { type Member, swarmBases } from "./bases/swarm-bases.ts";
import { buildImage } from "./build-image.ts";
import { BuildCache } from "./cache/build-cache.ts";
import { BuildInputs } from "./context/build-inputs.ts";
import { BuildFiles } from "./files/build-files.ts";
import { BuildNetworks } from "./run/build-network.ts";
import { StepGate } from "./run/step-gate.ts";
import { Workspace } from "./run/workspace.ts";

/** The maximum number of concurrent builds. Additional builds wait. */
const buildsMax = 8;
const keepThreadEveryMs = 1000;

export interface NodeBuilderDeps {
  readonly config: Readonly<
    Record<"dataRoot" | "execRoot", string> & {
      buildCacheBytes: number;
      allowsBuildMetadata?: boolean;
    }
  >;
  readonly host: {
    images: ImageStore;
    localNetworks: ContainerNetworks;
    runtime: ContainerRuntime;
  };
  readonly events: { emit(type: "image", action: "tag", id: string, of: { name: string }): void };
  readonly swarm: { member(): Member | undefined };
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** Runs builds on this node. Sets up the folders and network of each build, and removes them afterwards. */
export class NodeBuilder implements Builder {
  readonly #deps: NodeBuilderDeps;
  readonly #cache: BuildCache;
  readonly #files: BuildFiles;
  readonly #stepGate: StepGate;
  readonly #pulledBases: PulledBases;
  readonly #limiter = new Limiter(buildsMax);
  /** The IDs of builds left over from the previous daemon process. New builds wait until these have been listed. */
  readonly #interrupted: Promise<string[]>;

  private constructor(deps: NodeBuilderDeps) {
    const { config, host } = deps;
    this.#deps = deps;
    this.#cache = new BuildCache(config.dataRoot, config.buildCacheBytes, { ...deps, ...host });
    this.#files = new BuildFiles(host.images.registryDeps);
    this.#stepGate = new StepGate(() => host.runtime.freeMemory());
    this.#pulledBases = new PulledBases(join(config.dataRoot, "build/bases.json"), host.images);
    this.#interrupted = Workspace.list(config.dataRoot);
  }

  /** Returns immediately, and cleans up after the previous daemon's builds in the background. */
  static start(deps: NodeBuilderDeps): NodeBuilder {
    const builder = new NodeBuilder(deps);
    void builder.#interrupted.then(async (ids) => {
      for (const id of ids)
        await builder.#cleanUp(() => new Workspace(id, deps.config, deps.host.runtime).remove());
      await builder.#cleanUp(() => builder.#cache.removeUnknownFolders());
    });
    return builder;
  }

  async build(request: BuildRequest, source: BuildSource, caller: BuildCaller): Promise<string> {
    const { host, events, random } = this.#deps;
    if (host.runtime.remap !== undefined && request.networkMode === "host") {
      const message =
        "cannot share the host's network namespace when user namespaces are enabled; build without --network host";
      throw invalidArgument(message);
    }
    await this.#interrupted;
    const imageId = await this.#limiter.run(async () => {
      caller.signal.throwIfAborted();
      const id = newContainerId(random);
      try {
        return await this.#cache.use(() => this.#build(id, request, source, caller));
      } catch (error) {
        throw isDiskFull(error) ? await this.#handleDiskFull(error) : error;
      }
    });
    if (!request.deploy?.isDryRun) {
      for (const name of request.tags) events.emit("image", "tag", imageId, { name });
    }
    return imageId;
  }

  async cacheUsage(): Promise<BuildCacheUsage> {
    return await this.#cache.usage();
  }

  async prune(filter?: PruneFilter): Promise<number> {
    return await this.#cache.prune(filter);
  }

  async #build(
    id: string,
    request: BuildRequest,
    source: BuildSource,
    caller: BuildCaller,
  ): Promise<string> {
    const { config, host, swarm, random } = this.#deps;
    const workspace = new Workspace(id, config, host.runtime);
    const { images, localNetworks } = host;
    const networks = new BuildNetworks(
      request,
      localNetworks,
      () => newContainerId(random),
      config.allowsBuildMetadata,
    );
    const [ended, failed] = [new AbortController(), new AbortController()];
    const signal = AbortSignal.any([caller.signal, failed.signal, ended.signal]);
    let closed: Promise<void> | undefined;
    const closeNetwork = async () => {
      closed ??= this.#cleanUp(() => networks.close());
      await closed;
    };
    // Collects the cache mounts that --no-cache starts afresh. They replace the old ones when the build ends.
    const renewal = { buildId: id, hashes: new Set<string>() };
    let inputs: BuildInputs | undefined;
    try {
      void this.#keepThreadWarm(ended.signal);
      await workspace.create();
      const files = this.#files.forBuild({
        folder: join(workspace.cwd, "downloads"),
        signal,
        sshAgent: async () => await inputs?.sshSocket("default"),
        secret: async (name) => await inputs?.secret(name),
      });
      const { cwd, runFolder } = workspace;
      const { thread } = images.content;
      const contextCache = this.#cache.contexts;
      inputs = await BuildInputs.open(request, source, { cwd, runFolder, thread, contextCache });
      return await buildImage({
        ...caller,
        request,
        workspace,
        inputs,
        files,
        images,
        signal,
        renewal,
        cache: this.#cache,
        stepGate: this.#stepGate,
        pulledBases: this.#pulledBases,
        clock: this.#deps.clock,
        runtime: host.runtime,
        // `isSent` marks a build that a manager has forwarded to this node.
        findInSwarm: swarmBases(() => swarm.member(), images, request.isSent),
        ended: ended.signal,
        networks,
        onStepsDone: () => void closeNetwork(),
        cancel: (reason) => failed.abort(reason),
      });
    } finally {
      ended.abort();
      await Promise.all([inputs?.close(), closeNetwork()]);
      await this.#cleanUp(() => workspace.remove());
      await this.#cleanUp(() => this.#cache.mounts.commitRenewal(renewal, caller.signal));
    }
  }

  // Keeps the layer worker thread warm. Restarting it after every long step would cost about 100 ms.
  async #keepThreadWarm(ended: AbortSignal): Promise<void> {
    while (!ended.aborted) {
      this.#deps.host.images.content.thread.prepare();
      await sleep(this.#deps.clock, keepThreadEveryMs, ended).catch(() => {});
    }
  }

  async #handleDiskFull(cause: unknown): Promise<ClusterError> {
    this.#deps.host.images.maintenance.noteFullDisk();
    await this.#cleanUp(async () => void (await this.#cache.prune()));
    const advice = `The build cache has been removed; if that is not enough, free space in ${this.#deps.config.dataRoot}`;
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
