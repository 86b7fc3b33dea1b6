import { cpus } from "node:os";
import type { Readable } from "node:stream";
import { untilAborted } from "../../base/async/deadline.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import type { Clock } from "../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import { newContainerId } from "../../base/ids.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { ImageStore } from "../../image/image-store.ts";
import type { ContainerConfig, EndpointConfig } from "../../model/containers/container-config.ts";
import { checkLogConfig } from "../../model/containers/log-config.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { checkRemappable } from "../../runtime/userns/remap-spec.ts";
import { type AttachRequest, connectInput, openAttachOutput } from "./attach-session.ts";
import { checkConfig, checkLimits, checkRestartPolicy, discardedLimits } from "./check-config.ts";
import { connectContainer, disconnectContainer, renewLinksTo } from "./connections.ts";
import type { ContainerNetworks } from "./container-networks.ts";
import type { ContainerVolumes } from "./container-volumes.ts";
import type { WaitCondition } from "./exit-waiters.ts";
import { initialEndpoints, type NetworkOwner } from "./launch-network.ts";
import { planLaunch, planLimits, standaloneLabel } from "./plan-launch.ts";
import { RecordStore } from "./record-store.ts";
import { resolveConfig } from "./resolve-config.ts";
import { StandaloneContainer } from "./standalone-container.ts";
import type { OnStandalone, StandaloneDeps } from "./standalone-deps.ts";
import { neverRun, type RunState, type StandaloneRecord } from "./standalone-record.ts";

export interface StandaloneContainersOptions {
  /** The folder in which the containers' records are stored. */
  readonly folder: string;
}

export interface StandaloneContainersDeps {
  readonly runtime: ContainerRuntime;
  readonly images: ImageStore;
  readonly volumes: ContainerVolumes;
  readonly networks: ContainerNetworks;
  /** Generates a name for a container that is created without one. */
  readonly randomName: () => string;
  readonly onEvent: OnStandalone;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/** The output of a container for an attached client. */
export interface AttachedContainer {
  readonly stdout: Readable;
  readonly stderr: Readable;
  wait(): Promise<number>;
}

/** The standalone containers of this node: those that were created through the API, not by a service. */
export class StandaloneContainers {
  readonly #deps: StandaloneContainersDeps;
  readonly #records: RecordStore;
  readonly #containers = new Map<string, StandaloneContainer>();
  readonly #names = new KeyedMutex();

  private constructor(options: StandaloneContainersOptions, deps: StandaloneContainersDeps) {
    this.#deps = deps;
    this.#records = new RecordStore(options.folder, deps.log);
  }

  /** Takes over the containers of the previous daemon process. Does not start any: see `startWithDaemon`. */
  static async open(
    options: StandaloneContainersOptions,
    deps: StandaloneContainersDeps,
  ): Promise<StandaloneContainers> {
    const all = new StandaloneContainers(options, deps);
    const { runtime, images, log } = deps;
    for (const record of await all.#records.load()) {
      all.#containers.set(record.id, new StandaloneContainer(record, all.#containerDeps()));
    }
    for (const { id, labels } of runtime.list()) {
      // Without a record, its creation or removal was interrupted.
      if (labels[standaloneLabel] === undefined || all.#containers.has(id)) continue;
      await runtime.remove(id, { force: true });
    }
    for (const container of [...all.#containers.values()]) {
      const { record } = container;
      try {
        if (runtime.find(record.id) === undefined && record.run.phase !== "removing") {
          const image = images.find(record.imageId);
          const layers = image === undefined ? [] : images.layerPaths(image);
          log.warn(
            { containerId: record.id },
            "the files of a container were lost; it continues with an empty writable layer",
          );
          await runtime.reusable.define(definitionOf(record, layers, []));
        }
        await container.adopt();
      } catch (err) {
        log.error(
          { containerId: record.id, err: errorMessage(err) },
          "could not take over a container",
        );
      }
    }
    return all;
  }

  /** Starts the containers whose restart policy requires that when the daemon starts. Does not wait for them. */
  startWithDaemon(): void {
    for (const container of this.#containers.values()) container.startWithDaemon();
  }

  /** Stops all containers at the same time because the machine shuts down. */
  async shutDown(): Promise<void> {
    const stopping = this.list().map(async (container) => {
      await container.shutDown().catch((error: unknown) => {
        const [containerId, err] = [container.record.id, errorMessage(error)];
        this.#deps.log.error({ containerId, err }, "could not stop a container");
      });
    });
    await Promise.all(stopping);
  }

  /** Stops watching the containers, which keep running. */
  close(): void {
    for (const container of this.#containers.values()) container.close();
  }

  list(): readonly StandaloneContainer[] {
    return [...this.#containers.values()];
  }

  /** Finds a container by its full id. */
  find(id: string): StandaloneContainer | undefined {
    return this.#containers.get(id);
  }

  /** Returns the container with this full id. Throws NOT_FOUND. */
  get(id: string): StandaloneContainer {
    const container = this.#containers.get(id);
    if (container === undefined) throw new ClusterError("NOT_FOUND", `No such container: ${id}`);
    return container;
  }

  /**
   * Creates a container. With the name "" it gets a random one. `findOwner` returns the id of the container that has a
   * name. Throws NOT_FOUND when the image does not exist, ALREADY_EXISTS for a name in use, and INVALID_ARGUMENT for
   * wrong settings.
   */
  async create(
    name: string,
    requested: ContainerConfig,
    findOwner: (name: string) => string | undefined,
  ): Promise<{ id: string; warnings: string[] }> {
    const { images, random, clock } = this.#deps;
    return await images.lease(async () => {
      const image = images.find(requested.image);
      if (image === undefined) {
        throw new ClusterError("NOT_FOUND", `No such image: ${imageName(requested.image)}`);
      }
      checkConfig(requested, cpus().length);
      if (this.#deps.runtime.remap !== undefined && !requested.hostOptions?.hostUsers) {
        checkRemappable({ ...requested, hostNetwork: requested.networkMode === "host" });
      }
      const id = newContainerId(random);
      const log = this.#deps.runtime.containerLogs.withDefaults({
        driver: requested.logDriver,
        options: requested.logOptions,
      });
      checkLogConfig(log);
      const withLog = { ...requested, logDriver: log.driver, logOptions: log.options };
      const config = resolveConfig(withLog, image.config, id);
      const endpoints = initialEndpoints(config);
      for (const { network } of endpoints) this.#checkNetwork(network);
      return await this.#names.run("", async () => {
        const freeName = this.#freeName(name, findOwner);
        const record: StandaloneRecord = {
          formatVersion: 1,
          id,
          name: freeName,
          createdAtMs: clock.now(),
          imageId: image.id,
          config,
          endpoints,
          run: neverRun,
        };
        await this.#create(record, images.layerPaths(image));
        return { id, warnings: discardedLimits(config, this.#deps.runtime.host) };
      });
    });
  }

  /** Throws ALREADY_EXISTS for a name in use. */
  async rename(
    id: string,
    name: string,
    findOwner: (name: string) => string | undefined,
  ): Promise<void> {
    const container = this.get(id);
    await this.#names.run("", async () => {
      const oldName = container.record.name;
      if (oldName === name) {
        throw new ClusterError(
          "INVALID_ARGUMENT",
          "Renaming a container with the same name as its current name",
        );
      }
      this.#freeName(name, findOwner);
      await container.exclusively(() => container.change({ name }));
      this.#deps.networks.renamed(id, name);
      this.#deps.onEvent("rename", container.record, { oldName: `/${oldName}` });
    });
  }

  /** Changes the restart policy and the limits. Those that are undefined stay as they are. Throws INVALID_ARGUMENT. */
  async update(
    id: string,
    restart: ContainerConfig["restart"] | undefined,
    limits: Partial<ContainerConfig["limits"]>,
  ): Promise<void> {
    const container = this.get(id);
    await container.exclusively(async () => {
      const { config } = container.record;
      if (restart !== undefined && restart.name !== "no" && config.autoRemove) {
        throw new ClusterError(
          "INVALID_ARGUMENT",
          "Restart policy cannot be updated because AutoRemove is enabled for the container",
        );
      }
      const changed = {
        ...config,
        restart: restart ?? config.restart,
        limits: { ...config.limits, ...limits },
      };
      checkRestartPolicy(changed.restart);
      checkLimits(changed.limits, cpus().length);
      if (container.isRunning && Object.keys(limits).length > 0) {
        await this.#deps.runtime.reusable.limit(id, planLimits(changed.limits));
      }
      await container.change({ config: changed });
      this.#deps.onEvent("update", container.record);
    });
  }

  /** Resolves with the container's state when the condition holds. Rejects with the signal's reason. */
  async wait(id: string, condition: WaitCondition, signal: AbortSignal): Promise<RunState> {
    const container = this.get(id);
    const { waiters, record } = container;
    if (condition === "not-running" && !container.isRunning) return record.run;
    const waiting = condition === "removed" ? waiters.removal() : waiters.nextExit();
    return await untilAborted(waiting, signal);
  }

  /**
   * Attaches a client. If the container does not run yet, the client's input is connected when it starts. Throws
   * FAILED_PRECONDITION.
   */
  async attach(id: string, request: AttachRequest): Promise<AttachedContainer> {
    const container = this.get(id);
    const { runtime, log } = this.#deps;
    return await container.exclusively(async () => {
      const ended = container.waiters.nextExit();
      const output = await openAttachOutput(id, request, ended, { runtime, log });
      container.waiters.addReader(output.done);
      this.#deps.onEvent("attach", container.record);
      const { stdin } = request;
      if (stdin !== undefined && container.record.config.openStdin) {
        container.onceRunning(() => connectInput(stdin, () => runtime.attachInput(id)));
      }
      const { stdout, stderr } = output;
      return { stdout, stderr, wait: async () => (await ended).exitCode };
    });
  }

  /** Connects a container to another network. Throws the errors of `connectContainer`. */
  connect(id: string, endpoint: EndpointConfig): Promise<void> {
    return connectContainer(this.get(id), endpoint, this.#deps);
  }

  /** Disconnects a container from a network. Throws NOT_FOUND when it is not connected. */
  disconnect(id: string, nameOrId: string): Promise<void> {
    return disconnectContainer(this.get(id), nameOrId, this.#deps);
  }

  async #create(record: StandaloneRecord, layerPaths: readonly string[]): Promise<void> {
    const { runtime, volumes } = this.#deps;
    const { id, config } = record;
    try {
      const mounts = await volumes.prepare({
        containerId: id,
        layerPaths,
        mounts: config.mounts,
        imageVolumes: config.volumes,
        volumeDriver: config.volumeDriver,
      });
      await this.#records.save(record);
      await runtime.reusable.define(definitionOf(record, layerPaths, mounts));
      // The runtime knows the container now, so its volumes count as used without this reservation.
      await volumes.release(id);
    } catch (error) {
      await volumes.abandon(id);
      if (runtime.find(id) !== undefined) await runtime.remove(id);
      await this.#records.remove(id);
      await volumes.release(id);
      throw error;
    }
    this.#containers.set(id, new StandaloneContainer(record, this.#containerDeps()));
    this.#deps.onEvent("create", record);
  }

  #containerDeps(): StandaloneDeps {
    return {
      ...this.#deps,
      records: this.#records,
      owner: (nameOrId) => this.#owner(nameOrId),
      recordOf: (id) => this.find(id)?.record,
      onEvent: (action, record, extra) => {
        if (action === "start") renewLinksTo(record.id, this.#containers.values(), this.#deps);
        this.#deps.onEvent(action, record, extra);
      },
      onRemoved: (id) => this.#containers.delete(id),
    };
  }

  #owner(nameOrId: string): NetworkOwner {
    const container =
      this.#containers.get(nameOrId) ?? this.list().find(({ record }) => record.name === nameOrId);
    if (container === undefined) {
      throw new ClusterError("NOT_FOUND", `No such container: ${nameOrId}`);
    }
    if (!container.isRunning) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `cannot join network of a non running container: ${container.record.id}`,
      );
    }
    const { pid } = this.#deps.runtime.info(container.record.id);
    const { hostname, etcFiles } = this.#deps.runtime.spec(container.record.id);
    return { pid, hostname, hosts: etcFiles.hosts, resolvConf: etcFiles.resolvConf };
  }

  // A missing network is only an error at the start, because it may be created until then. Other errors are reported
  // now.
  #checkNetwork(network: string): void {
    try {
      this.#deps.networks.find(network);
    } catch (error) {
      if (!isClusterError(error, "NOT_FOUND")) throw error;
    }
  }

  #freeName(name: string, findOwner: (name: string) => string | undefined): string {
    if (name === "") {
      for (let tries = 0; ; tries += 1) {
        // Like Docker, appends a digit after several attempts.
        const candidate = `${this.#deps.randomName()}${tries < 6 ? "" : tries}`;
        if (findOwner(candidate) === undefined) return candidate;
      }
    }
    const owner = findOwner(name);
    if (owner === undefined) return name;
    throw new ClusterError(
      "ALREADY_EXISTS",
      `Conflict. The container name "/${name}" is already in use by container "${owner}". You have to remove (or rename) that container to be able to reuse that name.`,
    );
  }
}

// The runtime's spec of a container that has not run yet. By it, the image's layers and the volumes count as used.
function definitionOf(
  record: StandaloneRecord,
  layerPaths: readonly string[],
  mounts: Parameters<typeof planLaunch>[0]["mounts"],
): ReturnType<typeof planLaunch> {
  const hostname = record.config.hostname || "localhost";
  const network = { namespacePath: undefined, isHost: false, hosts: "", resolvConf: "", hostname };
  return planLaunch({ record, layerPaths, mounts, network });
}

function imageName(reference: string): string {
  const last = reference.slice(reference.lastIndexOf("/") + 1);
  return last.includes(":") || last.includes("@") ? reference : `${reference}:latest`;
}
