import type { RequestOptions } from "node:https";
import { retry } from "../../../base/async/retry.ts";
import type { Clock } from "../../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { isVolumeName, type VolumePlugin } from "../volume.ts";
import { callPlugin, field } from "./plugin-call.ts";
import { findPluginFiles, readPluginAddress } from "./plugin-files.ts";

const questionTimeoutMs = 10_000;
/** Attaching a remote disk can take long. */
const changeTimeoutMs = 120_000;
/** How long a mount waits for a plugin that starts after the daemon. */
const startTimeoutMs = 15_000;

/** A volume that a plugin has, whichever node has created it. */
export interface RemoteVolume {
  readonly name: string;
  readonly plugin: VolumePlugin;
}

/**
 * The client of all volume plugins. It keeps no state, so plugins may start, restart and move at any time. Its methods
 * throw NOT_FOUND for an unknown plugin, and the errors of `callPlugin`.
 */
export class VolumePlugins {
  readonly #folders: readonly string[];
  readonly #deps: { readonly clock: Clock; readonly log: Logger };

  constructor(folders: readonly string[], deps: { readonly clock: Clock; readonly log: Logger }) {
    this.#folders = folders;
    this.#deps = deps;
  }

  /** Creates a volume, unless the plugin has it already. */
  async ensure(driver: string, name: string, options: object): Promise<VolumePlugin> {
    return await explained(`create ${name}`, async () => {
      const address = await this.#activate(driver);
      if (!(await hasVolume(address, name))) {
        await change(address, "Create", { Name: name, Opts: options }).catch(async (error) => {
          // Another node may have been faster.
          if (!(await hasVolume(address, name))) throw error;
        });
      }
      return await describe(address, driver);
    });
  }

  /** The plugin that has a volume of this name. Plugins that do not answer are left out. */
  async owner(name: string): Promise<VolumePlugin | undefined> {
    const owners = await this.#askAll(async (address, driver) =>
      (await hasVolume(address, name)) ? [await describe(address, driver)] : [],
    );
    return owners[0];
  }

  /** The volumes of all plugins that answer. */
  async list(): Promise<RemoteVolume[]> {
    return await this.#askAll(async (address, driver) => {
      const plugin = await describe(address, driver);
      const volumes = field(await ask(address, "List"), "Volumes");
      return (Array.isArray(volumes) ? volumes : []).flatMap((volume) => {
        const name = field(volume, "Name");
        return typeof name === "string" && isVolumeName(name) ? { name, plugin } : [];
      });
    });
  }

  /** Returns the path at which the plugin has mounted the volume for the user `id`. */
  async mount({ name, plugin }: RemoteVolume, id: string): Promise<string> {
    return await explained(`error while mounting volume '${name}'`, async () => {
      const pace = { clock: this.#deps.clock, pauseMs: 500, timeoutMs: startTimeoutMs };
      const address = await retry(() => this.#activate(plugin.name), pace);
      const path = field(await change(address, "Mount", { Name: name, ID: id }), "Mountpoint");
      if (typeof path === "string" && path.startsWith("/")) return path;
      throw new ClusterError("INTERNAL", `plugin ${plugin.name} has named no absolute mount point`);
    });
  }

  async unmount({ name, plugin }: RemoteVolume, id: string): Promise<void> {
    await change(await this.#activate(plugin.name), "Unmount", { Name: name, ID: id });
  }

  /** Deletes a volume with its content. Does nothing when another node has done so. */
  async remove({ name, plugin }: RemoteVolume): Promise<void> {
    await explained(`remove ${name}`, async () => {
      const address = await this.#activate(plugin.name);
      await change(address, "Remove", { Name: name }).catch(async (error: unknown) => {
        if (await hasVolume(address, name)) throw error;
      });
    });
  }

  async #activate(driver: string): Promise<RequestOptions> {
    const missing = (problem: string): ClusterError =>
      new ClusterError("NOT_FOUND", `error looking up volume plugin ${driver}: ${problem}`);
    const file = findPluginFiles(this.#folders).get(driver);
    if (file === undefined) throw missing(`plugin "${driver}" not found`);
    const address = await readPluginAddress(file);
    const answer = await callPlugin(address, "Plugin.Activate", {}, questionTimeoutMs);
    const kinds = field(answer, "Implements");
    if (Array.isArray(kinds) && kinds.includes("VolumeDriver")) return address;
    throw missing("the plugin does not implement VolumeDriver");
  }

  async #askAll<T>(query: (address: RequestOptions, driver: string) => Promise<T[]>): Promise<T[]> {
    const answers = [...findPluginFiles(this.#folders).keys()].map(async (plugin) => {
      try {
        return await query(await this.#activate(plugin), plugin);
      } catch (error) {
        if (isClusterError(error, "NOT_FOUND")) return [];
        this.#deps.log.warn({ plugin, err: errorMessage(error) }, "could not ask a volume plugin");
        return [];
      }
    });
    return (await Promise.all(answers)).flat();
  }
}

function ask(address: RequestOptions, method: string, body: object = {}): Promise<unknown> {
  return callPlugin(address, `VolumeDriver.${method}`, body, questionTimeoutMs);
}

function change(address: RequestOptions, method: string, body: object): Promise<unknown> {
  return callPlugin(address, `VolumeDriver.${method}`, body, changeTimeoutMs);
}

// The protocol has no code for a missing volume, so each refusal counts as one.
async function hasVolume(address: RequestOptions, name: string): Promise<boolean> {
  try {
    return Boolean(field(await ask(address, "Get", { Name: name }), "Volume"));
  } catch (error) {
    if (isClusterError(error, "INTERNAL")) return false;
    throw error;
  }
}

// Plugins do not have to implement Capabilities.
async function describe(address: RequestOptions, name: string): Promise<VolumePlugin> {
  const answer = await ask(address, "Capabilities").catch(() => undefined);
  return { name, isGlobal: field(field(answer, "Capabilities"), "Scope") === "global" };
}

async function explained<T>(operation: string, work: () => Promise<T>): Promise<T> {
  return await work().catch((cause: unknown) => {
    if (!isClusterError(cause)) throw cause;
    throw new ClusterError(cause.code, `${operation}: ${cause.message}`, { cause });
  });
}
