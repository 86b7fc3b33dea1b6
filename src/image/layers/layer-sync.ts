import { type FileHandle, open } from "node:fs/promises";
import { syncFileSystem } from "../../base/kernel/sync-file-system.ts";

const stepBytes = 32 * 2 ** 20;

/** Shared by all layers of a store. Each sync takes a thread of Node's small pool, so only one runs ahead at a time. */
export interface SyncTurn {
  isTaken: boolean;
}

/**
 * Brings a layer to the disk. Its file system is synced repeatedly while it is unpacked, so that the sync at the end
 * finds little to do: neither its small files, nor its blob, nor what other programs had written before.
 */
export class LayerSync {
  readonly #folder: FileHandle;
  readonly #turn: SyncTurn;
  #ahead: Promise<void> = Promise.resolve();
  #unsyncedBytes = 0;
  /** The kernel reports a failed write only once. */
  #failure: unknown;

  private constructor(folder: FileHandle, turn: SyncTurn) {
    this.#folder = folder;
    this.#turn = turn;
  }

  /** Call it before the first write to `path`, so that it learns of all writes that fail. */
  static async open(path: string, turn: SyncTurn): Promise<LayerSync> {
    return new LayerSync(await open(path, "r"), turn);
  }

  wrote(bytes: number): void {
    this.#unsyncedBytes += bytes;
    if (this.#unsyncedBytes < stepBytes || this.#turn.isTaken) return;
    this.#unsyncedBytes = 0;
    this.#turn.isTaken = true;
    this.#ahead = this.#sync().finally(() => {
      this.#turn.isTaken = false;
    });
  }

  /** Resolves when all that was written is on the disk. */
  async finish(): Promise<void> {
    await Promise.all([this.#ahead, this.#sync()]);
    if (this.#failure !== undefined) throw this.#failure;
  }

  async close(): Promise<void> {
    await this.#ahead;
    await this.#folder.close();
  }

  async #sync(): Promise<void> {
    await syncFileSystem(this.#folder.fd).catch((error: unknown) => {
      this.#failure ??= error;
    });
  }
}
