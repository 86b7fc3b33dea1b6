import { isClusterError } from "../../base/errors.ts";
import type { ContainerConfig } from "../../model/containers/container-config.ts";
import type {
  AttachOptions,
  ContainerData,
  ContainerUpdateOptions,
} from "../../rest/backend/containers.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";
import { replaceLinks } from "../../worker/containers/connections.ts";
import type { ContainerNetworks } from "../../worker/containers/container-networks.ts";
import type { StandaloneContainers } from "../../worker/containers/standalone-containers.ts";
import type { AttachedOutput, ContainerAdapter } from "./container-adapter.ts";
import { standaloneData } from "./standalone-data.ts";

export interface StandaloneAdapterDeps {
  readonly standalone: StandaloneContainers;
  readonly runtime: ContainerRuntime;
  readonly networks: ContainerNetworks;
}

type StopOptions = Parameters<ContainerAdapter["stop"]>[1];
type WaitCondition = Parameters<ContainerAdapter["wait"]>[1];

/** Containers that were made with `docker run` or `docker create`. */
export class StandaloneAdapter implements ContainerAdapter {
  readonly #deps: StandaloneAdapterDeps;

  constructor(deps: StandaloneAdapterDeps) {
    this.#deps = deps;
  }

  has(id: string): boolean {
    return this.#deps.standalone.find(id) !== undefined;
  }

  async list(): Promise<readonly ContainerData[]> {
    const { standalone } = this.#deps;
    return standalone.list().map((container) => standaloneData(container, this.#deps));
  }

  async create(
    name: string,
    options: ContainerConfig,
  ): Promise<{ id: string; warnings: readonly string[] }> {
    return await this.#deps.standalone.create(name, options, (wanted) => this.#ownerOf(wanted));
  }

  async start(id: string): Promise<void> {
    await this.#deps.standalone.get(id).start();
  }

  async stop(id: string, options: StopOptions): Promise<void> {
    await this.#deps.standalone.get(id).stop(options);
  }

  async restart(id: string, options: StopOptions): Promise<void> {
    await this.#deps.standalone.get(id).restart(options);
  }

  async kill(id: string, signal: string): Promise<void> {
    await this.#deps.standalone.get(id).kill(signal);
  }

  async remove(
    id: string,
    options: { readonly force: boolean; readonly volumes: boolean },
  ): Promise<void> {
    await this.#deps.standalone.get(id).remove(options);
  }

  async wait(
    id: string,
    condition: WaitCondition,
    signal: AbortSignal,
  ): Promise<{ exitCode: number; error: string }> {
    // The client that started the container has already been told why it could not start.
    const { exitCode } = await this.#deps.standalone.wait(id, condition, signal);
    return { exitCode, error: "" };
  }

  async pause(id: string): Promise<void> {
    await this.#deps.standalone.get(id).pause();
  }

  async unpause(id: string): Promise<void> {
    await this.#deps.standalone.get(id).unpause();
  }

  async rename(id: string, name: string): Promise<void> {
    await this.#deps.standalone.rename(id, name, (wanted) => this.#ownerOf(wanted));
  }

  async update(id: string, { restart, limits, links }: ContainerUpdateOptions): Promise<string[]> {
    const warnings = await this.#deps.standalone.update(id, restart, limits);
    if (links !== undefined) await replaceLinks(this.#deps.standalone.get(id), links, this.#deps);
    return warnings;
  }

  async connect(id: string, endpoint: Parameters<ContainerAdapter["connect"]>[1]): Promise<void> {
    const { ip = "", mac = "" } = endpoint;
    await this.#deps.standalone.connect(id, { ...endpoint, ip, mac });
  }

  async disconnect(id: string, network: string, force: boolean): Promise<void> {
    await this.#deps.standalone.disconnect(id, network).catch((error: unknown) => {
      if (!(force && isClusterError(error, "NOT_FOUND"))) throw error;
    });
  }

  async attach(id: string, options: AttachOptions): Promise<AttachedOutput> {
    return await this.#deps.standalone.attach(id, options);
  }

  /** The id of the container that has this name; undefined when it is free. */
  #ownerOf(name: string): string | undefined {
    const { standalone, runtime } = this.#deps;
    const container = standalone.list().find(({ record }) => record.name === name);
    // The runtime may still list a standalone container under the name that it had in its last run.
    const ofTask = runtime.list().find((one) => one.name === name && !this.has(one.id));
    return container?.record.id ?? ofTask?.id;
  }
}
