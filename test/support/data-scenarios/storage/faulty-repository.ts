import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../../src/base/assert.ts";
import type { TestDaemon } from "../../cluster/test-daemon.ts";
import { plainRestic } from "../../volumes/repositories.ts";
import { changeByte } from "../../volumes/repository-damage.ts";

/**
 * With "skips", only `restic snapshots` cannot load a snapshot, as when its connection drops. With "corrupt", no
 * command can. In both cases the real restic leaves the snapshot out, and exits with 0.
 */
export type ListingFault =
  | "skips"
  | "skips on the volume's host"
  | "skips on the manager"
  | "fails"
  | "corrupt"
  | "corrupt for good";

// The daemons find this script before restic. It hides snapshots behind an empty file, in its own mount namespace.
const wrapper = `#!/bin/sh
here=$(dirname "$0"); PATH=\${PATH#*"$here":}
case " $* " in *" snapshots "*)
  if [ -e "$here/fails" ]; then touch "$here/hit"; echo "Fatal: connection lost" >&2; exit 1; fi
esac
case " $* " in *" list "*) ;; *" snapshots "*)
  if [ -s "$here/skips" ]; then
    touch "$here/hit"
    exec unshare --mount sh -c '
      for file in $(cat "$0/skips"); do [ -e "$file" ] && mount -n --bind "$0/empty" "$file"; done
      exec restic --no-cache "$@"' "$here" "$@"
  fi
esac
exec restic "$@"
`;

/** Call this before the daemon starts. */
export function wrapRestic(daemon: TestDaemon): void {
  const folder = wrapperFolderOf(daemon);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "restic"), wrapper, { mode: 0o755 });
  writeFileSync(join(folder, "empty"), "");
  daemon.prefix = ["env", `PATH=${folder}:${process.env["PATH"]}`];
}

/** A repository in a folder, which the daemons reach through `wrapRestic`. */
export class FaultyRepository {
  readonly #folder: string;
  readonly #passwordFile: string;
  readonly #daemons: readonly TestDaemon[];
  /** The original content of the files that `repair` brings back, by path. */
  readonly #originals = new Map<string, Buffer>();
  readonly #corrupted = new Set<string>();

  constructor(folder: string, passwordFile: string, daemons: readonly TestDaemon[]) {
    this.#folder = folder;
    this.#passwordFile = passwordFile;
    this.#daemons = daemons;
  }

  /** Whether a daemon has run a listing that failed or skipped a snapshot. */
  get wasHit(): boolean {
    return this.#daemons.some((daemon) => existsSync(join(wrapperFolderOf(daemon), "hit")));
  }

  snapshotIds(): string[] {
    return readdirSync(join(this.#folder, "snapshots"));
  }

  /** The full ids of the two snapshots of a backup. */
  async snapshotsOf(backupId: string): Promise<{ data: string; marker: string }> {
    const args = ["--no-lock", "snapshots", "--json"];
    const snapshots: { id: string; tags?: string[] }[] = JSON.parse(
      await plainRestic(this.#folder, this.#passwordFile, ...args),
    );
    const data = snapshots.find(({ id }) => id.startsWith(backupId));
    const pair = data?.tags?.find((tag) => tag.startsWith("pair=")) ?? "";
    const marker = snapshots.find(({ tags }) => tags?.includes(pair) && tags.includes("receipt"));
    return { data: must(data, `backup ${backupId}`).id, marker: must(marker, "its marker").id };
  }

  failListings(): void {
    for (const daemon of this.#daemons) writeFileSync(join(wrapperFolderOf(daemon), "fails"), "");
  }

  skip(snapshotId: string, daemons = this.#daemons): void {
    for (const daemon of daemons)
      writeFileSync(join(wrapperFolderOf(daemon), "skips"), `${this.#fileOf(snapshotId)}\n`, {
        flag: "a",
      });
  }

  /** Also removes the intact file from restic's caches, which would hide the fault. */
  corrupt(snapshotId: string, { forGood }: { forGood: boolean }): void {
    const file = this.#fileOf(snapshotId);
    if (existsSync(file) && !this.#corrupted.has(file)) {
      this.#originals.set(file, readFileSync(file));
      this.#corrupted.add(file);
      changeByte(file);
    }
    if (forGood) this.#originals.delete(file);
    const dataRoots = this.#daemons.map(({ host }) => join(host.stateDir, "d"));
    const cached = ["-xdev", "-ignore_readdir_race", "-name", snapshotId, "-delete"];
    execFileSync("find", [...dataRoots, ...cached]);
  }

  /** Ends all faults but those that are for good. A file that has been deleted meanwhile stays deleted. */
  repair(): void {
    for (const daemon of this.#daemons)
      for (const name of ["fails", "skips"])
        rmSync(join(wrapperFolderOf(daemon), name), { force: true });
    for (const [file, content] of this.#originals) {
      if (existsSync(file)) writeFileSync(file, content);
      this.#corrupted.delete(file);
    }
    this.#originals.clear();
  }

  #fileOf(snapshotId: string): string {
    return join(this.#folder, "snapshots", snapshotId);
  }
}

function wrapperFolderOf({ host }: TestDaemon): string {
  return join(host.stateDir, "restic-wrapper");
}
