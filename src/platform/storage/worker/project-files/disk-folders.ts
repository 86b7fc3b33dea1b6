import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { removeFolder } from "../../../../image/folders.ts";

/** A marker file that says unpacking has finished. For files unpacked to disk, it contains their folder's name. */
export const completeMark = "complete";

/**
 * On-disk folders for project files that are too large for a tmpfs. A container claims a folder by having an empty
 * folder of the same name in its mount folder, and unclaimed folders are swept. Claims survive a daemon restart but not
 * a reboot, so no fsync is needed. They are written and read synchronously, so a claim cannot race with a sweep.
 */
export class DiskFolders {
  readonly #root: string;
  readonly #mountsRoot: string;
  readonly #sweeping = new CoalescedRun(() => this.#sweep());

  /** `mountsRoot` contains one mount folder per container. */
  constructor(root: string, mountsRoot: string) {
    this.#root = root;
    this.#mountsRoot = mountsRoot;
  }

  /** Creates a folder, claims it for the container that owns `mountFolder`, and returns its path. */
  create(mountFolder: string): string {
    mkdirSync(this.#root, { recursive: true, mode: 0o700 });
    const path = mkdtempSync(join(this.#root, "disk-"));
    this.claim(mountFolder, basename(path));
    return path;
  }

  claim(mountFolder: string, name: string): void {
    mkdirSync(join(mountFolder, name), { recursive: true });
  }

  /** Removes the folders that no container claims. */
  async sweep(): Promise<void> {
    await this.#sweeping.request();
  }

  async #sweep(): Promise<void> {
    for (const name of namesIn(this.#root)) {
      if (namesIn(this.#mountsRoot).some((id) => existsSync(join(this.#mountsRoot, id, name))))
        continue;
      rmSync(join(this.#root, name, completeMark), { force: true });
      await removeFolder(join(this.#root, name));
    }
  }
}

function namesIn(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder) : [];
}
