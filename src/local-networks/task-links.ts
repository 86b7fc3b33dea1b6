import { KeyedMutex } from "../base/async/keyed-mutex.ts";
import type { EndpointOptions } from "../model/containers/endpoint-options.ts";
import { listLinks } from "../network/kernel/list-links.ts";
import { namespaceExists } from "../network/kernel/namespace-file.ts";
import type { LocalNetworkRequest, LocalSandbox } from "./local-state.ts";
import type { NetworkRegistry } from "./network-registry.ts";
import type { SandboxRegistry } from "./sandbox-registry.ts";

/** A task's connection to a swarm-scoped network with a node-local driver. */
export interface TaskLink {
  readonly network: LocalNetworkRequest & { readonly swarmId: string };
  readonly options: EndpointOptions;
}

/**
 * Connects tasks to the swarm's macvlan, ipvlan and bridge networks. The node creates its part of such a network for the
 * first task, and removes it after the last one.
 */
export class TaskLinks {
  readonly #networks: NetworkRegistry;
  readonly #sandboxes: SandboxRegistry;
  readonly #mutex = new KeyedMutex();

  constructor(networks: NetworkRegistry, sandboxes: SandboxRegistry) {
    this.#networks = networks;
    this.#sandboxes = sandboxes;
  }

  /** The tasks of this node that have such links. */
  tasks(): readonly LocalSandbox[] {
    return this.#sandboxes.all().filter(({ taskNamespace }) => taskNamespace !== undefined);
  }

  /** Adds the links to the task's namespace. Throws the errors of `NetworkRegistry.create` and `SandboxRegistry.open`. */
  async connect(
    task: Required<Pick<LocalSandbox, "containerId" | "name" | "hostname" | "taskNamespace">> &
      Pick<LocalSandbox, "blocksMetadata">,
    links: readonly TaskLink[],
  ): Promise<void> {
    if (links.length === 0) return;
    const takenLinks = (await listLinks(task.taskNamespace)).map(({ ifname }) => ifname);
    const endpoints = links.map(({ network, options }) => ({
      networkId: network.swarmId,
      aliases: [],
      ip: "",
      mac: "",
      options,
      takenLinks,
    }));
    await this.#change(async () => {
      for (const { network } of links) {
        if (this.#networks.find(network.swarmId) === undefined)
          await this.#networks.create(network);
      }
      await this.#sandboxes.open({ ...task, endpoints, ports: [] });
    });
  }

  /** Does nothing for a task without such links. */
  async disconnect(containerId: string): Promise<void> {
    if (this.#sandboxes.get(containerId)?.taskNamespace === undefined) return;
    await this.#change(() => this.#sandboxes.close(containerId));
  }

  /** Frees the addresses and networks of tasks whose namespaces are gone, as after a crash or a reboot. */
  sweep(): Promise<void> {
    return this.#change(async () => {
      for (const { containerId, taskNamespace } of this.#sandboxes.all()) {
        if (taskNamespace !== undefined && !namespaceExists(taskNamespace))
          await this.#sandboxes.close(containerId);
      }
    });
  }

  // Changes run one after another, so that no network is removed between its creation and its first task.
  #change(change: () => Promise<void>): Promise<void> {
    return this.#mutex.run("", async () => {
      try {
        await change();
      } finally {
        await this.#removeUnused();
      }
    });
  }

  async #removeUnused(): Promise<void> {
    for (const network of this.#networks.all()) {
      if (network.isOfSwarm && this.#networks.usersOf(network.id).length === 0)
        await this.#networks.remove(network);
    }
  }
}
