import { appendFileSync, existsSync, mkdirSync } from "node:fs";
import type { LiveContainer } from "./driver.ts";
import { filesAt, listed, markersBelow, markersIn, textOf } from "./markers.ts";
import { firstLineOf, hasProjectFile, type Path, paths } from "./project.ts";

/** Beyond so many, programs write only at their start, because each visit reads all markers. */
const markersMax = 20_000;

/** What one slot of a service has found or written at one path. */
export interface Account {
  readonly service: string;
  readonly path: Path;
  /** What the compose file had at the path. */
  source: string;
  markers: Set<string>;
  /** The container that has last read the markers. */
  readerId?: string;
  /** It had no marker when the last command began, so that command had no data to warn of. */
  wasEmpty?: boolean;
  /** The containers that had started after its first writer, but before that wrote as it stopped. */
  startedEmpty?: readonly string[];
}

/** What a backup contains. */
export interface Checkpoint {
  /** The accounts when it began. It has all their markers. */
  readonly accounts: readonly Account[];
  /** It has no marker with a higher number. */
  readonly lastMarker: number;
}

interface Restore {
  readonly backup: Checkpoint;
  /** The source that the user has named, if the compose file has it. */
  readonly source: string | undefined;
  /** The number of the last marker before the restore. */
  readonly lastMarker: number;
  readonly mayLose: (source: string, marker: string) => boolean;
  /** By the key of the account. */
  readonly lost: Map<string, string[]>;
}

/**
 * Knows the promise and the markers, and none of Skep's rules. A service must find its markers again, unless the user
 * has changed that mount and was told that they are left behind. Even then they stay on a disk.
 */
export class MarkerOracle {
  readonly violations: string[] = [];
  /** Is set when a path gets its first marker. */
  hasFirstWrite = false;
  readonly #accounts = new Map<string, Account>();
  /** The markers that must stay on a disk. */
  readonly #stored = new Set<string>();
  readonly #seen = new Set<string>();
  /** During a deploy with `-V` or its rollback: the containers from before it. */
  #earlier: ReadonlySet<string> | undefined;
  #restore: Restore | undefined;
  #count = 0;

  get lastMarker(): number {
    return this.#count;
  }

  get markerCount(): number {
    return this.#stored.size;
  }

  /** What an old task first writes as it stops need only stay on a disk, if this command changes its mount. */
  beginCommand(isExcused: boolean): void {
    for (const account of this.#accounts.values())
      account.wasEmpty = isExcused && account.markers.size === 0;
  }

  /** Until `told`, new containers may have other data although their mounts are written the same. */
  expectRenewal(): void {
    this.#earlier = new Set(this.#seen);
  }

  copyAccounts(): Account[] {
    return structuredClone([...this.#accounts.values()]);
  }

  /**
   * Until `endRestore`, containers may lack markers that are newer than the backup. With `source`, that holds only for the
   * volumes of the services that write it.
   */
  beginRestore(backup: Checkpoint, source?: string): void {
    const accounts = [...this.#accounts.values()];
    const writers = accounts
      .filter((account) => account.source === source)
      .map(({ service }) => service);
    const scope = accounts
      .filter(({ service }) => writers.includes(service))
      .map((account) => account.source);
    const saved = new Set(backup.accounts.flatMap(({ markers }) => [...markers]));
    const mayLose = (from: string, marker: string) =>
      !saved.has(marker) && (source === undefined || scope.includes(from));
    this.#restore = { backup, source, lastMarker: this.#count, mayLose, lost: new Map() };
  }

  /** The named volume must have all that its backup has, and nothing from between the backup and the restore. */
  checkRestored(containers: readonly LiveContainer[]): void {
    if (this.#restore?.source === undefined) return;
    const { backup, source, lastMarker } = this.#restore;
    const saved = backup.accounts.flatMap((account) =>
      account.source === source ? [...account.markers] : [],
    );
    for (const container of containers.filter(
      ({ program }) => program.mounts["/data"] === source,
    )) {
      const found = new Set(filesAt(container, "/data").map(textOf).flatMap(markersIn));
      const missing = saved.filter((marker) => !found.has(marker));
      const newer = [...found].filter(
        (marker) => numberOf(marker) > backup.lastMarker && numberOf(marker) <= lastMarker,
      );
      if (missing.length > 0) this.violations.push(`a restored volume lacks ${listed(missing)}`);
      if (newer.length > 0) this.violations.push(`a restored volume still has ${listed(newer)}`);
    }
  }

  /** The markers that each account has lost since `beginRestore`. */
  lostByRestore(): Map<string, string[]> {
    return new Map(this.#restore?.lost);
  }

  /** All markers must still be on the disks, and those in `due` in their place. A prune may now delete the others. */
  endRestore(
    disks: readonly string[],
    due: ReadonlyMap<string, readonly string[]> = new Map(),
  ): void {
    this.checkDisks(disks);
    for (const marker of [...this.lostByRestore().values()].flat()) this.#stored.delete(marker);
    for (const [key, markers] of due)
      for (const marker of markers) this.#accounts.get(key)?.markers.add(marker);
    this.#restore = undefined;
  }

  /** The markers of a service are due under its new name, where each mount counts as changed. */
  rename(from: string, service: string): void {
    for (const [key, account] of [...this.#accounts].filter(
      ([, account]) => account.service === from,
    )) {
      this.#accounts.delete(key);
      this.#accounts.set(key.replace(from, service), {
        ...account,
        service,
        source: `former ${account.source}`,
      });
    }
  }

  /** Takes the output of a command that has succeeded, and returns the accounts that it has closed. */
  told(output: readonly string[], containers: readonly LiveContainer[]): Map<string, Account> {
    const lines = output.filter((line) => line.includes("left behind"));
    const changed = [...this.#accounts].filter(([key, { path, source }]) => {
      const isUnchanged = containers.some(
        (container) => keyOf(container, path) === key && container.program.mounts[path] === source,
      );
      return !isUnchanged || this.#earlier !== undefined;
    });
    const closed = changed.filter(([, account]) => lines.some((line) => names(line, account)));
    for (const [key] of closed) this.#accounts.delete(key);
    if (this.#earlier)
      for (const [key, { wasEmpty }] of changed) if (wasEmpty) this.#accounts.delete(key);
    this.#earlier = undefined;
    return new Map(closed);
  }

  /** The user has followed the advice, so these markers are due again. */
  reopen(accounts: ReadonlyMap<string, Account>): void {
    for (const [key, account] of accounts) this.#accounts.set(key, account);
  }

  /** Checks what a container finds, and writes as its program would. A changed mount is checked only at rest. */
  visit(container: LiveContainer, isAtRest: boolean, savesNow = false): void {
    const { id, program } = container;
    const isBusy = program.writes === "all the time" && this.#count < markersMax;
    const writes =
      program.writes === "as it stops"
        ? savesNow || container.isStopping()
        : isBusy || (program.writes !== "never" && !this.#seen.has(id));
    this.#seen.add(id);
    for (const path of paths) {
      const isDue = this.#check(container, path, isAtRest);
      const marker =
        writes && isWritable(program.mounts[path]) ? this.#write(container, path) : undefined;
      if (marker === undefined || !isDue) continue;
      this.#record(container, path, marker);
    }
  }

  #record(container: LiveContainer, path: Path, marker: string): void {
    this.#stored.add(marker);
    const account = this.#accounts.get(keyOf(container, path));
    if (account?.markers.add(marker).size !== 1) return;
    this.hasFirstWrite = true;
    const seen = [...this.#seen];
    if (container.isStopping()) account.startedEmpty = seen.slice(seen.indexOf(container.id) + 1);
  }

  /** The user has asked to delete all data that no service uses. */
  forgetUnused(containers: readonly LiveContainer[]): void {
    this.#stored.clear();
    for (const [key, { path }] of this.#accounts)
      if (!containers.some((container) => keyOf(container, path) === key))
        this.#accounts.delete(key);
  }

  checkDisks(folders: readonly string[]): void {
    const found = new Set(folders.flatMap(markersBelow));
    const lost = [...this.#stored].filter((marker) => !found.has(marker));
    if (lost.length > 0) this.violations.push(`no disk has ${listed(lost)}`);
  }

  // Returns whether the path has the data of its account.
  #check(container: LiveContainer, path: Path, isAtRest: boolean): boolean {
    const { id, service, program } = container;
    const [key, source = ""] = [keyOf(container, path), program.mounts[path]];
    const account = this.#accounts.get(key);
    const isChanged = account?.source !== source || this.#earlier?.has(id) === false;
    if (!isAtRest && (isChanged || this.#isReplacedReader(container, account))) return false;
    const [settings = "", rows = ""] = source ? filesAt(container, path).map(textOf) : [];
    if (!container.isRunning()) return false;
    const markers = new Set(markersIn(settings + rows));
    const missing = [...(account?.markers ?? [])].filter((marker) => !markers.has(marker));
    // A start-first successor runs before the first write. It has loaded nothing, so it must be replaced.
    if (!isChanged && account?.startedEmpty?.includes(id)) {
      if (isAtRest) this.violations.push(`a task that has started empty runs on: ${key}`);
      return false;
    }
    // The promise is about what a service has written, so a reader may turn to other data without a warning.
    if (account && (!isChanged || (isWritable(account.source) && !account.wasEmpty)))
      this.#miss(key, source, missing);
    const isUnwritten = hasProjectFile(source) && markersIn(settings).length === 0;
    if (isAtRest && isUnwritten && settings.trim() !== firstLineOf(program.filesVersion ?? 0))
      this.violations.push(`${key} has "${settings.trim()}" of version ${program.filesVersion}`);
    this.hasFirstWrite ||= isChanged && source !== "";
    this.#accounts.set(key, { ...account, service, path, source, markers, readerId: id });
    return true;
  }

  // A task that writes nothing may lack what its successor finds in a file that another service has begun to write.
  #isReplacedReader({ id, program }: LiveContainer, account: Account | undefined): boolean {
    if (program.writes !== "never" || !account?.path.startsWith("/app")) return false;
    const seen = [...this.#seen];
    return seen.indexOf(id) < seen.indexOf(account.readerId ?? "");
  }

  #miss(key: string, source: string, markers: readonly string[]): void {
    const { mayLose, lost } = this.#restore ?? {};
    const missing = markers.filter((marker) => !mayLose?.(source, marker));
    if (missing.length > 0)
      this.violations.push(
        `${lost ? "after a restore, " : ""}${key} (${source || "no mount"}) lacks ${listed(missing)}`,
      );
    else if (markers.length > 0) lost?.set(key, [...(lost.get(key) ?? []), ...markers]);
  }

  #write(container: LiveContainer, path: Path): string | undefined {
    this.#count += 1;
    const [marker, [settings, rows]] = [`marker-${this.#count}`, filesAt(container, path)];
    const changesFile = container.program.changesFiles && settings && existsSync(settings);
    const file = changesFile && (!rows || this.#count % 13 < 5) ? settings : rows;
    try {
      if (path === "/more/sub" && !existsSync(container.resolve(path)))
        mkdirSync(container.resolve(path));
      if (file) appendFileSync(file, `${marker}\n`);
    } catch {
      return undefined; // The container has just ended.
    }
    return file && container.isRunning() ? marker : undefined;
  }
}

/** Whether a line of output names the service, and the path or a folder above it. */
export function names(line: string, { service, path }: Pick<Account, "service" | "path">): boolean {
  const words = line.split(/[:,]? /);
  return (
    words.includes(service) &&
    words.some((word) => word !== "" && `${path}/`.startsWith(`${word}/`))
  );
}

function isWritable(source = ""): boolean {
  return source !== "" && !source.endsWith(":ro");
}

function keyOf({ service, slot }: LiveContainer, path: Path): string {
  return `${service}.${slot} at ${path}`;
}

function numberOf(marker: string): number {
  return Number(marker.replace("marker-", ""));
}
