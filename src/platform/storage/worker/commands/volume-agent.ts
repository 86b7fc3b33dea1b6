import { EventEmitter, once } from "node:events";
import { statfs } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { pollDelayMs } from "../../../../base/async/poll-delay.ts";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { defined } from "../../../../base/defined.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { VolumeCopy } from "../../../../gen/skep/VolumeCopy.ts";
import type { VolumeInventory } from "../../../../gen/skep/VolumeInventory.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import { isActiveOrExternal } from "../../../../worker/volumes/copies/copy.ts";
import { CopySizes } from "../../../../worker/volumes/copies/copy-sizes.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { isNoopVolumeCommand } from "../../model/noop-command.ts";
import { type FileSystem, fileSystemOfType } from "../manifest/attributes.ts";
import { usableBytesOf } from "../rsync/free-space.ts";
import { CopyReconciler } from "./copy-reconciler.ts";
import { Generations, isOutdatedBy } from "./generations.ts";
import { HostPaths } from "./host-paths.ts";
import { describeCopy, limitCopies, nextFreeBytes } from "./inventory.ts";
import type { VolumePart } from "./volume-part.ts";

const scanEveryMs = 2_000;
/** With more volumes, each is scanned less often. */
const namesPerScan = 50;

export interface VolumeAgentDeps {
  readonly volumes: Pick<Volumes, "copies" | "disks" | "homes" | "users">;
  /** Called when `inventory` has changed. */
  readonly refreshDescription: () => void;
  readonly clock: Clock;
  readonly log: Logger;
}

/** The node side of cluster volumes: reports this node's copies, and executes the leader's volume commands. */
export class VolumeAgent {
  readonly copies: Copies;
  readonly sizes: CopySizes;
  readonly hostPaths: HostPaths;
  readonly #deps: VolumeAgentDeps;
  readonly #reconciler: CopyReconciler;
  readonly #generations: Generations;
  readonly #updates = new EventEmitter().setMaxListeners(0);
  readonly #stop = new AbortController();
  #parts: readonly VolumePart[] = [];
  #commands: readonly VolumeOrder[] | undefined;
  #commandsByName = new Map<string, VolumeOrder[]>();
  #inventory: VolumeInventory | null = null;
  #freeBytes = 0;
  #fileSystem: FileSystem | undefined;
  #hasWarned = false;
  #isUpdateDue = false;
  #scans: Promise<void> = Promise.resolve();
  #unsubscribe: () => void = () => {};

  constructor(deps: VolumeAgentDeps) {
    this.#deps = deps;
    this.copies = deps.volumes.copies;
    this.hostPaths = new HostPaths(deps.clock, deps.volumes.disks, () => this.reportNow());
    const commandsFor = (name: string) => this.commandsFor(name);
    this.#reconciler = new CopyReconciler({ ...deps, copies: this.copies, commandsFor });
    this.sizes = new CopySizes(deps.clock);
    const fingerprintOf = (id: string) => this.sizes.fingerprintOf(id);
    this.#generations = new Generations({
      ...deps,
      copies: this.copies,
      commandsFor,
      fingerprintOf,
    });
  }

  /** When this resolves, `inventory` is complete except for the sizes. */
  async start(parts: readonly VolumePart[]): Promise<void> {
    await this.#generations.open();
    this.#parts = parts;
    for (const part of parts) await part.start?.();
    this.#unsubscribe = this.copies.onChange(() => this.reportNow());
    await this.#scan(await this.copies.names());
    this.#scans = this.#scanRegularly();
  }

  async stop(): Promise<void> {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#commands = undefined;
    this.#unsubscribe();
    await Promise.all(this.#parts.map((part) => part.stop()));
    await this.#scans;
    await this.#reconciler.idle();
  }

  inventory(): VolumeInventory | null {
    return this.#inventory;
  }

  /** All volume commands; undefined until the assignments are complete. */
  commands(): readonly VolumeOrder[] | undefined {
    return this.#commands;
  }

  /** The commands for a volume name; undefined until the assignments are complete. */
  commandsFor(name: string): readonly VolumeOrder[] | undefined {
    return this.#commands && (this.#commandsByName.get(name) ?? []);
  }

  /** Applies the commands from a complete assignment set. */
  follow(all: readonly VolumeOrder[]): void {
    if (this.#stop.signal.aborted) return;
    // Skip the commands that only say which other node has the volume.
    const commands = all.filter(
      (command) => !(command.homeElsewhere && isNoopVolumeCommand(command)),
    );
    this.#commands = commands;
    this.#commandsByName = Map.groupBy(commands, ({ name }) => name);
    void this.#deps.volumes.homes.update(all);
    // Skip backups of stale copies, which the leader may have requested before it learned that they are stale.
    const valid = commands.map((command) =>
      isOutdatedBy(command, this.copies.activeCopy(command.name))
        ? { ...command, backup: null }
        : command,
    );
    for (const part of this.#parts) part.follow(valid);
    this.reportNow();
  }

  /** Sends the inventory to the leader without waiting for the next scan, if it has changed. */
  reportNow(): void {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    setImmediate(() => {
      this.#isUpdateDue = false;
      this.#update();
    });
  }

  /**
   * Resolves once the condition holds. It is rechecked at each scan, and when commands, copies or containers change.
   */
  async waitUntil(condition: () => boolean, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    while (!condition()) {
      await once(this.#updates, "update", { signal }).catch(() => signal.throwIfAborted());
    }
  }

  /** Whether nothing can write to the copy: it is sealed or set aside, and no container or upload is using it. */
  isQuiesced(copyId: string): boolean {
    const copy = this.copies.find(copyId);
    const isClosed = copy !== undefined && (copy.isSealed || copy.state === "COPY_ASIDE");
    return (
      isClosed && !this.copies.isWritten(copyId) && this.copies.runningWith(copyId).length === 0
    );
  }

  async #scanRegularly(): Promise<void> {
    const { clock, log } = this.#deps;
    let names: string[] = [];
    while (!this.#stop.signal.aborted) {
      try {
        await sleep(clock, pollDelayMs(clock, scanEveryMs), this.#stop.signal);
        if (names.length === 0) names = await this.copies.names();
        await this.#scan(names.splice(0, namesPerScan));
      } catch (error) {
        if (this.#stop.signal.aborted) return;
        log.warn({ err: errorMessage(error) }, "could not look at the volumes");
      }
    }
  }

  async #scan(names: readonly string[]): Promise<void> {
    this.hostPaths.inspectIfDue();
    await this.copies.refresh(names);
    await this.#generations.advance();
    await this.copies.disk.runIfHealthy(() => this.#deps.volumes.homes.flush()).catch(() => {});
    const space = await statfs(this.copies.root).catch(() => undefined);
    if (space) this.#fileSystem = fileSystemOfType(space.type);
    if (space) this.#freeBytes = nextFreeBytes(this.#freeBytes, Math.max(0, usableBytesOf(space)));
    let mounted: Set<string> | undefined;
    this.sizes.measureDue(this.copies.all(), {
      usedBytes: space ? (space.blocks - space.bfree) * space.bsize : Number.NaN,
      freeBytes: space ? space.bavail * space.bsize : Number.NaN,
      isUrgent: (name) => this.#commandsByName.has(name),
      isMounted: (name) => {
        mounted ??= new Set(
          this.#deps.volumes.users.all().flatMap((user) => (user.isActive ? user.volumes : [])),
        );
        return mounted.has(name);
      },
    });
    this.#update();
  }

  #update(): void {
    if (this.#stop.signal.aborted) return;
    this.#reconciler.check();
    const reports = this.#parts.flatMap((part) => part.report?.() ?? []);
    const inventory: VolumeInventory = {
      copies: this.#describeCopies(),
      removedCopyIds: [...this.copies.removedIds],
      hostPaths: this.hostPaths.results,
      freeBytes: this.#freeBytes,
      ...defined({ fileSystem: this.#fileSystem }),
      address: reports.find(({ address }) => address)?.address ?? "",
      missingPrograms: [...new Set(reports.flatMap((report) => report.missingPrograms ?? []))],
      transfers: reports.flatMap((report) => report.transfers ?? []),
      backups: reports.flatMap((report) => report.backups ?? []),
      ...defined({ verified: reports.find(({ verified }) => verified)?.verified }),
      ...defined({ compared: reports.find(({ compared }) => compared)?.compared }),
    };
    if (!isDeepStrictEqual(inventory, this.#inventory)) {
      this.#inventory = structuredClone(inventory); // A part may change its reports in place.
      this.#deps.refreshDescription();
    }
    this.#updates.emit("update");
  }

  #describeCopies(): VolumeCopy[] {
    const { volumes, log } = this.#deps;
    const tracked = new Set([...this.#commandsByName.keys(), ...volumes.homes.names()]);
    // A managed volume is not reported until it is written to, so that it does not pin its task to this node.
    const copies = this.copies.all().filter((copy) => !copy.isUntouched || tracked.has(copy.name));
    if (copies.length === 0) return [];
    const standalone = new Map<string, string[]>();
    const mounted = new Set<string>();
    for (const { volumes: names, standaloneName, isActive } of volumes.users.all()) {
      for (const name of new Set(names)) {
        if (isActive) mounted.add(name);
        if (standaloneName) standalone.set(name, [...(standalone.get(name) ?? []), standaloneName]);
      }
    }
    const described = copies.map((copy) => {
      const containers = isActiveOrExternal(copy) ? (standalone.get(copy.name) ?? []) : [];
      return describeCopy(copy, this.sizes.of(copy.id), containers);
    });
    const reported = limitCopies(described, { tracked, mounted });
    if (reported.length < copies.length && !this.#hasWarned) {
      this.#hasWarned = true;
      const counts = { volumes: copies.length, reported: reported.length };
      log.warn(counts, "the managers do not learn of the oldest unused volumes; remove some");
    }
    return reported;
  }
}
