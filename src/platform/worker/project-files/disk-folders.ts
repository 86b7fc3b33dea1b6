import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { CoalescedRun } from "../../../base/async/coalesced-run.ts";
import { removeFolder } from "../../../image/folders.ts";

/** A file beside unpacked files, which says that tasks may mount them. On the disk it has the name of its folder. */
export const completeMark = "complete";

/**
 * The folders of files that are too large for memory. Each stays while a container has an empty folder of its name among
 * its mounts. These claims outlast the daemon but not a boot, so nothing needs to be synced. They are made and read
 * without a pause, so that none comes between a sweep's look and its decision.
 */
export class DiskFolders {
  readonly #root: string;
  readonly #mountsRoot: string;
  readonly #sweeping = new CoalescedRun(() => this.#sweep());

  /** `mountsRoot` has the folder of each container's mounts. */
  constructor(root: string, mountsRoot: string) {
    this.#root = root;
    this.#mountsRoot = mountsRoot;
  }

  /** Returns the path of a new folder, which the container with these mounts has claimed. */
  create(mounts: string): string {
    mkdirSync(this.#root, { recursive: true, mode: 0o700 });
    const path = mkdtempSync(join(this.#root, "disk-"));
    this.claim(mounts, basename(path));
    return path;
  }

  claim(mounts: string, name: string): void {
    mkdirSync(join(mounts, name), { recursive: true });
  }

  /** Removes the folders that no container has any more. */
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
