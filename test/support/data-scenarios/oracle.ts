import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { LiveContainer } from "./driver.ts";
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
  /** During a restore: the last marker before its backup, and the later ones that each account has lost. */
  #restore: { readonly since: number; readonly lost: Map<string, string[]> } | undefined;
  #count = 0;

  get markerCount(): number {
    return this.#stored.size;
  }

  /** Until `told`, new containers may have other data although their mounts are written the same. */
  expectRenewal(): void {
    this.#earlier = new Set(this.#seen);
  }

  /** A backup begins. Until `endRestore`, containers may lack the markers that are written from now on. */
  beginRestore(): void {
    this.#restore = { since: this.#count, lost: new Map() };
  }

  /** The markers that each account has lost since `beginRestore`. */
  lostByRestore(): Map<string, string[]> {
    return new Map(this.#restore?.lost);
  }

  /** All markers must still be on the disks, and those in `due` in their place. A prune may now delete the others. */
  endRestore(disks: readonly string[], due: ReadonlyMap<string, readonly string[]>): void {
    this.checkDisks(disks);
    for (const marker of [...this.lostByRestore().values()].flat()) this.#stored.delete(marker);
    for (const [key, markers] of due)
      for (const marker of markers) this.#accounts.get(key)?.markers.add(marker);
    this.#restore = undefined;
  }

  /** The markers of a service are due under its new name, where each mount counts as changed. */
  rename(from: string, service: string): void {
    for (const [key, account] of [...this.#accounts].filter(([, one]) => one.service === from)) {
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
    const closed = [...this.#accounts].filter(([key, { service, path, source }]) => {
      const isUnchanged = containers.some(
        (one) => keyOf(one, path) === key && one.program.mounts[path] === source,
      );
      const isNamed = lines.some((line) => names(line, { service, path }));
      return isNamed && (!isUnchanged || this.#earlier !== undefined);
    });
    for (const [key] of closed) this.#accounts.delete(key);
    this.#earlier = undefined;
    return new Map(closed);
  }

  /** The user has followed the advice, so these markers are due again. */
  reopen(accounts: ReadonlyMap<string, Account>): void {
    for (const [key, account] of accounts) this.#accounts.set(key, account);
  }

  /** Checks what a container finds, and writes as its program would. A changed mount is checked only at rest. */
  visit(container: LiveContainer, isAtRest: boolean): void {
    const { id, program } = container;
    const isBusy = program.writes === "all the time" && this.#count < markersMax;
    const writes = isBusy || (program.writes !== "never" && !this.#seen.has(id));
    this.#seen.add(id);
    for (const path of paths) {
      const isDue = this.#check(container, path, isAtRest);
      const marker =
        writes && isWritable(program.mounts[path]) ? this.#write(container, path) : undefined;
      if (marker === undefined || !isDue) continue;
      const markers = this.#accounts.get(keyOf(container, path))?.markers.add(marker);
      this.hasFirstWrite ||= markers?.size === 1;
      this.#stored.add(marker);
    }
  }

  /** The user has asked to delete all data that no service uses. */
  forgetUnused(containers: readonly LiveContainer[]): void {
    this.#stored.clear();
    for (const [key, { path }] of this.#accounts)
      if (!containers.some((one) => keyOf(one, path) === key)) this.#accounts.delete(key);
  }

  /** Containers that name the same volume or folder must see the same rows. */
  checkSharing(containers: readonly LiveContainer[]): void {
    const rowsBySource = new Map<string, string>();
    for (const container of containers) {
      for (const path of ["/data", "/more"] as const) {
        const source = container.program.mounts[path]?.replace(":ro", "") ?? "";
        const rows = textOf(container.resolve(path, "/rows"));
        if (!/^(one|two|\.?\/.*)$/.test(source) || !container.isRunning()) continue;
        if (rows !== (rowsBySource.get(source) ?? rows))
          this.violations.push(`${keyOf(container, path)} has its own ${source}`);
        rowsBySource.set(source, rows);
      }
    }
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
    if (isChanged && !isAtRest) return false;
    const [settings = "", rows = ""] = source ? filesAt(container, path).map(textOf) : [];
    if (!container.isRunning()) return false;
    const markers = new Set(markersIn(settings + rows));
    // The promise is about what a service has written, so a reader may turn to other data without a warning.
    if (account && (!isChanged || isWritable(account.source)))
      this.#miss(
        key,
        source,
        [...account.markers].filter((marker) => !markers.has(marker)),
      );
    const isUnwritten = hasProjectFile(source) && markersIn(settings).length === 0;
    if (isAtRest && isUnwritten && settings.trim() !== firstLineOf(program.filesVersion ?? 0))
      this.violations.push(`${key} has "${settings.trim()}" of version ${program.filesVersion}`);
    this.hasFirstWrite ||= isChanged && source !== "";
    this.#accounts.set(key, { service, path, source, markers });
    return true;
  }

  #miss(key: string, source: string, markers: readonly string[]): void {
    const { since = Infinity, lost } = this.#restore ?? {};
    const missing = markers.filter((marker) => Number(marker.replace("marker-", "")) <= since);
    if (missing.length > 0)
      this.violations.push(`${key} (${source || "no mount"}) lacks ${listed(missing)}`);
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

// The file that may come from the project, and the one that the program makes beside it; "" for none.
function filesAt({ resolve }: LiveContainer, path: Path): [string, string] {
  if (path === "/app/app.conf") return [resolve(path), ""];
  if (path === "/app/db.sqlite3") return ["", resolve(path, "-wal")];
  return [resolve(path, "/app.conf"), resolve(path, "/rows")];
}

function textOf(file: string): string {
  try {
    return existsSync(file) ? readFileSync(file, "latin1") : "";
  } catch {
    return ""; // It has just been removed.
  }
}

function markersIn(text: string): string[] {
  return text.match(/^marker-\d+$/gm) ?? [];
}

function markersBelow(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.name.startsWith("db_")) return []; // The databases beside a project check their own rows.
    if (entry.isFile()) return markersIn(textOf(path));
    return entry.isDirectory() && entry.name !== ".trash" ? markersBelow(path) : [];
  });
}

function listed(markers: readonly string[]): string {
  return `${markers.length} markers, from ${markers[0]} to ${markers.at(-1)}`;
}
