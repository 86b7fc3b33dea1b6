import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../../base/clock.ts";
import { defined } from "../../base/defined.ts";
import { ClusterError, errorMessage, isShortage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { hasConflictingOptions } from "../../model/volumes/driver-options.ts";
import type { MountSpec } from "../../runtime/container-spec.ts";
import { DiskHealth } from "../pressure/disk-health.ts";
import { Copies } from "./copies/copies.ts";
import { folderSize } from "./folder-size.ts";
import { checkNewPolicy, checkRemoval } from "./guards.ts";
import { KnownHomes } from "./known-homes.ts";
import { MountPreparer, type OnVolume, type PrepareMounts } from "./mount-preparer.ts";
import { PathDisks } from "./path-disks.ts";
import { type PlannedVolume, planMounts } from "./plan-mounts.ts";
import { VolumePlugins } from "./plugins/volume-plugins.ts";
import { unbindSubpaths } from "./subpath.ts";
import { Trash } from "./trash.ts";
import {
  checkVolumeName,
  checkVolumeOptions,
  driverOf,
  needsMount,
  type Volume,
} from "./volume.ts";
import { type NewVolume, VolumeDrivers } from "./volume-drivers.ts";
import { VolumeRecords } from "./volume-records.ts";
import { type VolumeUser, VolumeUsers } from "./volume-users.ts";

export interface VolumesOptions {
  /** The folder in which the volumes are stored. */
  readonly root: string;
  /** A folder for temporary mounts, which may be lost when the host restarts. */
  readonly execRoot: string;
  /** The folders with the sockets and spec files of plugins. */
  readonly pluginFolders?: readonly string[];
  /** The path of the API socket, which is substituted in bind mounts of Docker's socket. */
  readonly apiSocket?: string | undefined;
}

export interface VolumesDeps {
  /** The runtime's containers with their volumes. */
  readonly users: () => Iterable<VolumeUser>;
  /** If absent, the disk is assumed to be healthy. */
  readonly disk?: DiskHealth;
  readonly onVolume: OnVolume;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Manages the volumes of this node, and prepares the mounts of its containers. */
export class Volumes {
  readonly copies: Copies;
  readonly homes: KnownHomes;
  readonly disks: PathDisks;
  readonly users = new VolumeUsers();
  /** Volumes marked for removal only in memory, because the disk was too full to store the mark. */
  readonly #abandonedInMemory = new Set<string>();
  readonly #trash: Trash;
  readonly #records: VolumeRecords;
  readonly #drivers: VolumeDrivers;
  readonly #mounts: MountPreparer;
  readonly #execRoot: string;
  readonly #deps: VolumesDeps;

  constructor(options: VolumesOptions, deps: VolumesDeps) {
    this.#trash = new Trash(options.root, deps.log);
    this.#records = new VolumeRecords(options.root, this.#trash);
    const { disk = new DiskHealth(deps) } = deps;
    this.copies = new Copies(options.root, {
      ...deps,
      disk,
      trash: this.#trash,
      users: this.users,
    });
    this.homes = new KnownHomes(options.root, deps.log);
    this.disks = new PathDisks(options.root, deps);
    const plugins = new VolumePlugins(options.pluginFolders ?? [], deps);
    this.#drivers = new VolumeDrivers(this.#records, plugins, deps.clock);
    this.#mounts = new MountPreparer({
      ...deps,
      ...options,
      copies: this.copies,
      users: this.users,
      disks: this.disks,
      records: this.#records,
      drivers: this.#drivers,
      ensure: (name, request) => this.#ensure(name, request),
    });
    this.#execRoot = options.execRoot;
    this.#deps = deps;
    this.users.add(deps.users);
  }

  /**
   * Removes unused mounts and volumes of a previous daemon process. Must be called after the containers have been taken
   * over.
   */
  async sweep(): Promise<void> {
    await this.homes.open();
    await this.copies.open();
    const active = this.users.all().filter(({ isActive }) => isActive);
    for (const { containerId, volumes } of active) {
      for (const name of volumes) this.users.hold(containerId, name);
    }
    const containerIds = new Set(active.map(({ containerId }) => containerId));
    for (const containerId of await readdir(this.#execRoot).catch(() => [])) {
      if (!containerIds.has(containerId)) await unbindSubpaths(this.mountFolderOf(containerId));
    }
    for (const volume of await this.#records.list()) {
      const { name, plugin } = volume;
      if (!needsMount(volume) && volume.isAbandoned !== true) continue;
      const cleaned = this.#cleanUp(name);
      // A plugin that hangs must not delay the start of the daemon.
      if (plugin === undefined) await cleaned;
    }
  }

  /**
   * Returns a volume, creating it if necessary. Throws INVALID_ARGUMENT for an invalid name or option, NOT_FOUND for an
   * unknown driver, and ALREADY_EXISTS if the volume exists with a different driver or options.
   */
  async ensure(name: string, request: NewVolume = {}): Promise<Volume> {
    checkVolumeName(name);
    return await this.copies.change(name, async () => {
      checkNewPolicy(name, request.labels ?? {}, await this.#records.find(name));
      const volume = await this.#ensure(name, request);
      if (volume.plugin || !hasConflictingOptions(volume.options, request.options ?? {}))
        return volume;
      throw new ClusterError(
        "ALREADY_EXISTS",
        `create ${name}: a volume with this name exists with other options; remove it first, or choose another name`,
      );
    });
  }

  async find(name: string): Promise<Volume | undefined> {
    return await this.#drivers.find(name);
  }

  /** All volumes, sorted by name. */
  async list(): Promise<Volume[]> {
    return await this.#drivers.list();
  }

  /** The total size of the volume's files; -1 for a plugin or device volume, which is not on this disk and may hang. */
  async sizeOf(volume: Volume): Promise<number> {
    return needsMount(volume) ? -1 : await folderSize(volume.mountpoint);
  }

  /** The ids of the containers that use the volume, whether they run or not. */
  usersOf(name: string): string[] {
    return [...new Set(this.users.of(name).map(({ containerId }) => containerId))];
  }

  /** Removes a volume. Throws NOT_FOUND; FAILED_PRECONDITION while a container or a service needs it. */
  async remove(name: string, force = false): Promise<void> {
    await this.copies.change(name, async () => {
      const volume = await this.#drivers.find(name);
      if (volume === undefined) {
        throw new ClusterError("NOT_FOUND", `get ${name}: no such volume`);
      }
      const copyId = this.copies.activeCopy(name)?.id;
      checkRemoval(name, {
        containerIds: this.usersOf(name),
        services: needsMount(volume) ? [] : this.homes.neededBy(name, copyId),
        mayBeNeeded: copyId !== undefined && !needsMount(volume) && !this.homes.isComplete,
        isHeld: copyId !== undefined && this.copies.isHeld(copyId),
        isEmpty: this.copies.activeCopy(name)?.isEmpty === true,
      });
      await this.#remove({ ...volume, ...defined({ copyId }) }, force);
    });
    await this.#trash.waitUntilEmpty();
  }

  /**
   * Prepares the mounts of a container before each start: creates, mounts and fills its volumes. Repeated calls for a
   * container give the same volumes. Throws INVALID_ARGUMENT for an invalid mount, NOT_FOUND for an unknown volume
   * driver, and INTERNAL when the kernel refuses a mount.
   */
  async prepare(request: PrepareMounts): Promise<MountSpec[]> {
    const { containerId } = request;
    const planned = planMounts(request);
    const created: string[] = [];
    try {
      await unbindSubpaths(this.mountFolderOf(containerId));
      const specs: MountSpec[] = [];
      for (const [index, mount] of planned.entries()) {
        if (mount.kind === "volume" && mount.isAnonymous) {
          if ((await this.#records.find(mount.name)) === undefined) created.push(mount.name);
        }
        specs.push(await this.#mounts.prepare(request, mount, index));
      }
      return specs;
    } catch (error) {
      for (const name of created) await this.#abandon(containerId, name);
      await this.release(containerId);
      throw error;
    }
  }

  /** The folder for a container's temporary mounts. `prepare` and `release` clear it. */
  mountFolderOf(containerId: string): string {
    return join(this.#execRoot, containerId);
  }

  /** Copies the image's files into those prepared volumes that are empty. */
  async fill(request: PrepareMounts, mounts: readonly PlannedVolume[]): Promise<void> {
    await this.#mounts.fill(request, mounts);
  }

  /**
   * Marks the anonymous volumes of a container for removal, which happens at the next `release`, or when the daemon
   * starts again.
   */
  async abandon(containerId: string): Promise<void> {
    for (const name of this.users.volumesOf(containerId)) await this.#abandon(containerId, name);
  }

  /** Makes the anonymous volumes of a container outlive it. They then stay until a user removes them. */
  async disown(containerId: string): Promise<void> {
    for (const name of this.users.volumesOf(containerId)) {
      if ((await this.#records.find(name))?.madeFor !== containerId) continue;
      await this.copies.change(name, async () => {
        const found = await this.#records.find(name);
        if (found?.madeFor !== containerId) return;
        const { madeFor: _madeFor, ...volume } = found;
        await this.#records.write(volume);
      });
    }
  }

  /**
   * Must be called when a container has exited or was removed. Unmounts its unused volumes, and deletes those that are
   * marked for removal.
   */
  async release(containerId: string): Promise<void> {
    await unbindSubpaths(this.mountFolderOf(containerId));
    for (const name of this.users.drop(containerId)) {
      const driver = driverOf(await this.#records.find(name));
      this.#deps.onVolume("unmount", name, { container: containerId, driver });
      // Only the last active container cleans up, because the others may hold the volume's lock while blocked on a file
      // server.
      if (!this.users.of(name).some(({ isActive }) => isActive)) await this.#cleanUp(name);
    }
    this.copies.notify();
  }

  async #ensure(name: string, request: NewVolume): Promise<Volume> {
    const existing = await this.#records.find(name);
    if (existing !== undefined) {
      await this.#drivers.confirm(existing, request);
      const { options = {}, mayChange } = request;
      if (!mayChange || !hasConflictingOptions(existing.options, options)) return existing;
      if (existing.plugin === undefined && needsMount(existing)) {
        return await this.#drivers.remount(existing, options);
      }
      if (!this.#isUnused(name)) {
        // The leader normally rejects such a change, but may not know yet that the volume has data or is in use.
        this.#deps.log.warn({ volume: name }, "a volume keeps other options than a task asks for");
        return existing;
      }
      // The volume is empty and unused, so it is created again with the new options.
      checkVolumeOptions(name, options);
      await this.#remove({ ...existing, ...defined({ copyId: this.copies.activeCopy(name)?.id }) });
    }
    const volume = await this.#drivers.create(name, request);
    this.#deps.onVolume("create", name, { driver: driverOf(volume) });
    return volume;
  }

  // Whether the volume is empty, and used by no container other than the one being prepared.
  #isUnused(name: string): boolean {
    const copy = this.copies.activeCopy(name);
    if (copy === undefined || !copy.isEmpty || this.copies.isHeld(copy.id)) return false;
    const users = this.users.of(name).filter((user) => user.isActive || user.standaloneName);
    return new Set(users.map(({ containerId }) => containerId)).size <= 1;
  }

  async #abandon(containerId: string, name: string): Promise<void> {
    // Reserve a volume that was never written, so that the container's `release` cleans it up.
    if (this.copies.activeCopy(name)?.isUntouched) this.users.hold(containerId, name);
    // Only an anonymous volume that was created for this container is marked. Check that without the lock first,
    // because the lock's holder may be blocked on a file server.
    if ((await this.#records.find(name))?.madeFor !== containerId) return;
    await this.copies.change(name, async () => {
      const volume = await this.#records.find(name);
      if (volume?.madeFor !== containerId) return;
      this.users.hold(containerId, name);
      await this.#records.write({ ...volume, isAbandoned: true }).catch((error: unknown) => {
        if (!isShortage(error)) throw error;
        this.#abandonedInMemory.add(name);
      });
    });
  }

  // Unmounts a volume when no running container uses it. Removes it when it is marked for removal and no container has
  // it.
  async #cleanUp(name: string): Promise<void> {
    await this.copies.change(name, async () => {
      try {
        const volume = await this.#records.find(name);
        if (volume === undefined) return;
        const users = this.users.of(name);
        const isAbandoned = volume.isAbandoned === true || this.#abandonedInMemory.has(name);
        // A managed volume (created by Skep to persist an anonymous one) is removed with its last container if it was
        // never written.
        const mayBeHome = !this.homes.isComplete || this.homes.names().includes(name);
        const isUnwritten = this.copies.activeCopy(name)?.isUntouched && !mayBeHome;
        if (isUnwritten) this.copies.checkReadable(name);
        if ((isAbandoned || isUnwritten) && users.length === 0) await this.#remove(volume);
        else if (needsMount(volume) && !users.some(({ isActive }) => isActive)) {
          await this.#drivers.unmount(volume);
        }
      } catch (error) {
        this.#deps.log.warn(
          { volume: name, err: errorMessage(error) },
          "could not unmount or remove a volume",
        );
      }
    });
  }

  async #remove(volume: Volume, force = false): Promise<void> {
    await this.#drivers.remove(volume, force);
    this.#abandonedInMemory.delete(volume.name);
    this.#deps.onVolume("destroy", volume.name, { driver: driverOf(volume) });
  }
}
