import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { errorMessage } from "../../../../src/base/errors.ts";
import type { TestDaemon } from "../../cluster/test-daemon.ts";
import { until } from "../../until.ts";
import { nameOf } from "../../volumes/backup-cluster.ts";
import type { CommandResult } from "../driver.ts";
import type { Outcome } from "../runner.ts";
import type { ListingFault } from "./faulty-repository.ts";
import { bulkMiB, largeAttributeFile } from "./file-changes.ts";
import type { StorageScenario, StorageStep } from "./scenario.ts";
import { assertContent, type Content, type StorageCluster } from "./storage-cluster.ts";

/** The rows take a few kilobytes. The rest is for the file system's own needs. */
const backupRoomMiB = 6;
const copyRoomMiB = 2 * bulkMiB;
const warningPattern = /cannot be read|could not (be )?read|unreadable|incomplete/;

/** A backup whose command has succeeded. */
interface Backup {
  readonly id: string;
  readonly content: Content;
  readonly node: TestDaemon;
  readonly snapshots: { readonly data: string; readonly marker: string };
  /** The snapshots that the repository had before it. */
  readonly olderIds: readonly string[];
}

/** Plays the user of one volume. It knows the faults and the acknowledged backups, and none of Skep's records. */
export class StorageRunner {
  readonly #storage: StorageCluster;
  readonly #scenario: StorageScenario;
  readonly #transcript: string[] = [];
  readonly #events: string[] = [];
  readonly #backups: Backup[] = [];
  #faults: { readonly fault: ListingFault; readonly backup: Backup }[] = [];

  constructor(storage: StorageCluster, scenario: StorageScenario) {
    this.#storage = storage;
    this.#scenario = scenario;
  }

  async run(): Promise<Outcome> {
    const { steps, ...settings } = this.#scenario;
    const ending = [{ kind: "repair listing" }, { kind: "free disks" }] as const;
    let failure: string | undefined;
    this.#transcript.push(JSON.stringify(settings));
    try {
      for (const step of [...steps, ...ending]) {
        this.#transcript.push(JSON.stringify(step));
        await this.#take(step);
      }
      await this.#checkRetainedBackups();
    } catch (error) {
      failure = errorMessage(error);
    }
    if (this.#storage.repository.wasHit) this.#events.push("faulty listing");
    return { failure, transcript: this.#transcript, events: this.#events };
  }

  async #take(step: StorageStep): Promise<void> {
    const storage = this.#storage;
    if ("changes" in step)
      storage.change([...step.changes, `echo ${this.#transcript.length} > step`]);
    switch (step.kind) {
      case "back up":
        return await this.#backUp();
      case "restore":
        return await this.#restore(storage.host(step.host), step.age);
      case "move":
        return await this.#move(storage.host(step.host));
      case "fill":
        return storage.fill(storage.host(step.host), step.usableMiB);
      case "free disks":
        for (const node of storage.cluster.daemons) storage.free(node);
        return;
      case "break listing":
        return this.#breakListing(step);
      case "repair listing":
        this.#faults = this.#faults.filter(({ fault }) => fault === "corrupt for good");
        storage.repository.repair();
        return await this.#checkListing();
      case "restart daemon":
        await storage.home.restartAs(storage.home.build);
        return await storage.settle();
    }
  }

  async #backUp(): Promise<void> {
    const storage = this.#storage;
    const [content, node] = [storage.content(), storage.home];
    const [usableMiB, olderIds] = [storage.usableMiB(node), storage.repository.snapshotIds()];
    const { isOk, output } = await this.#command("volume backup data");
    assertContent(storage.content(), content, "a backup has changed the volume");
    const mayFail =
      usableMiB < backupRoomMiB || this.#faults.some(({ fault }) => fault === "fails");
    assert.ok(isOk || mayFail, `a backup fails with ${Math.floor(usableMiB)} MiB to spare`);
    if (!isOk) return;
    if (usableMiB < bulkMiB) this.#events.push("backup on a nearly full disk");
    const id = must(/backup (\w+) shows/.exec(output)?.[1], "the id of the backup");
    const snapshots = await storage.repository.snapshotsOf(id);
    this.#backups.push({ id, content, node, snapshots, olderIds });
  }

  async #move(target: TestDaemon): Promise<void> {
    const storage = this.#storage;
    const [content, source] = [storage.content(), storage.home];
    const fits = this.#fits(content, target);
    const { isOk } = await this.#command(`volume move -q data ${nameOf(target)}`, fits);
    assert.ok(isOk || !fits, "a move fails although the volume fits");
    assert.equal(nameOf(storage.home), nameOf(isOk ? target : source), "the volume's node");
    const route = `from ${this.#fileSystemOf(source)} to ${this.#fileSystemOf(target)}`;
    assertContent(storage.content(), content, `a move ${route} has changed the volume`);
    if (isOk) this.#events.push(`move ${route}`);
  }

  async #restore(target: TestDaemon, age: number | undefined): Promise<void> {
    const storage = this.#storage;
    const wanted = this.#backups.at(-1 - (age ?? 0));
    if (wanted === undefined) return;
    const [before, source] = [storage.content(), storage.home];
    const mayFail =
      !this.#fits(wanted.content, target) ||
      this.#faults.some(({ fault }) => fault !== "corrupt for good" || age === undefined) ||
      !(await this.#retainedBackups()).includes(wanted);
    const at = age === undefined ? "" : ` --at ${wanted.id}`;
    const { isOk, output } = await this.#command(
      `volume restore data --node ${nameOf(target)}${at}`,
      !mayFail,
    );
    assert.ok(isOk || mayFail, "a restore fails although the backup is retained and fits");
    assert.equal(nameOf(storage.home), nameOf(isOk ? target : source), "the volume's node");
    if (!isOk)
      return assertContent(storage.content(), before, "a failed restore has changed the volume");

    const id = must(/backup ([\da-f]{8})/.exec(output)?.[1], "the id of the restored backup");
    if (wanted.olderIds.some((older) => older.startsWith(id)))
      assert.ok(
        !at && warningPattern.test(output),
        `a restore yields the older backup ${id} in silence`,
      );
    // Skep also makes backups by itself, for example after a failed one. Their content is not known.
    const restored = at ? wanted : this.#backups.find((backup) => backup.id.startsWith(id));
    if (restored) this.#assertRestored(restored, target, "data");
  }

  #breakListing({ fault, age, part }: StorageStep & { kind: "break listing" }): void {
    const { repository, home, cluster } = this.#storage;
    const backup = this.#backups.at(-1 - age);
    if (backup === undefined) return;
    const id = backup.snapshots[part];
    this.#faults.push({ fault, backup });
    if (fault === "fails") repository.failListings();
    else if (fault === "skips") repository.skip(id);
    else if (fault === "skips on the manager") repository.skip(id, [cluster.first]);
    else if (fault === "skips on the volume's host") repository.skip(id, [home]);
    else repository.corrupt(id, { forGood: fault === "corrupt for good" });
  }

  async #checkListing(): Promise<void> {
    const listed = await this.#listedIds();
    for (const { id } of await this.#retainedBackups())
      assert.ok(
        listed.some((other) => other.startsWith(id)),
        `backup ${id} is retained, but gone`,
      );
    if (listed.length < this.#backups.length) this.#events.push("expiry");
  }

  async #checkRetainedBackups(): Promise<void> {
    for (const [index, backup] of (await this.#retainedBackups()).entries()) {
      const { id, node } = backup;
      // Long scenarios fill the disks with stale copies.
      if (!this.#fits(backup.content, node)) await this.#command("volume prune --all --cluster -f");
      const line = `volume restore data --at ${id} --into check${index} --node ${nameOf(node)}`;
      assert.ok(
        (await this.#command(line, true)).isOk,
        `backup ${id} is retained, but does not restore`,
      );
      this.#assertRestored(backup, node, `check${index}`);
      this.#events.push("retained backup restored");
    }
  }

  // A backup that Skep has made by itself counts for the retention too.
  async #retainedBackups(): Promise<Backup[]> {
    const listed = await this.#listedIds();
    const others = listed.filter((other) => !this.#backups.some(({ id }) => other.startsWith(id)));
    return this.#backups.filter((backup, index) => {
      if (this.#faults.some((fault) => fault.backup === backup)) return false;
      const newer = others.filter((id) => !backup.olderIds.some((older) => older.startsWith(id)));
      return this.#backups.length - index + newer.length <= this.#scenario.keep;
    });
  }

  async #listedIds(): Promise<string[]> {
    return (await this.#storage.backups()).map(({ ID }) => ID);
  }

  #assertRestored({ content, node }: Backup, target: TestDaemon, volume: string): void {
    const route = `from ${this.#fileSystemOf(node)} to ${this.#fileSystemOf(target)}`;
    const found = this.#storage.content(target, volume);
    assertContent(found, content, `a restore ${route} differs from its backup`);
    this.#events.push(`restore ${route}`);
  }

  #fits({ files }: Content, node: TestDaemon): boolean {
    const needsLargeAttributes = files.some((line) => line.includes(largeAttributeFile));
    if (needsLargeAttributes && this.#fileSystemOf(node) === "ext4") return false;
    return this.#storage.usableMiB(node) >= copyRoomMiB;
  }

  #fileSystemOf(node: TestDaemon): string | undefined {
    return this.#scenario.fileSystems[this.#storage.cluster.daemons.indexOf(node)];
  }

  // Nodes report their free space every few seconds, so the leader may still refuse a copy that fits by now.
  async #command(line: string, fits = false): Promise<CommandResult> {
    const result = await until(`the room for "${line}"`, 60_000, async () => {
      const result = await this.#storage.skep(line);
      return !(fits && !result.isOk && result.output.includes(" free, but ")) && result;
    });
    this.#transcript.push(`$ skep ${line}`, result.output.trimEnd());
    this.#events.push(`${/^\w+ \w+/.exec(line)?.[0]} ${result.isOk ? "succeeds" : "fails"}`);
    await this.#storage.settle();
    return result;
  }
}
