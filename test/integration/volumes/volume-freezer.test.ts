import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import {
  freezeCgroup,
  hasStopped,
  isFreezing,
} from "../../../src/runtime/freezer/freeze-cgroup.ts";
import { until } from "../../support/until.ts";
import {
  freezerHierarchies,
  freezerOf,
  mounting,
  startWriter,
  type WriterCgroup,
} from "../../support/volumes/writer-cgroup.ts";

const main = fileURLToPath(new URL("../../support/volumes/freezer-main.js", import.meta.url));
const options = { limitMs: 30_000, signal: new AbortController().signal };

for (const hierarchy of freezerHierarchies) {
  describe(`the freezer of volumes with cgroup ${hierarchy.name}`, function () {
    this.timeout(60_000);
    const fileOf = (id: string) =>
      join(hierarchy.root, `skep-test-freezer-${process.pid}-${id}`, hierarchy.file);
    const files = { db: fileOf("db"), other: fileOf("other"), reader: fileOf("reader") };
    const writers = new Map<string, WriterCgroup>();
    let folder = "";
    let daemon: ChildProcess | undefined;
    const record = () => join(folder, "frozen");
    const freezer = () => freezerOf(files, record(), systemClock);
    const writesOn = async (id: string) => {
      const writer = must(writers.get(id), id);
      const before = await writer.written();
      await until(`${id} writes`, 20_000, async () => (await writer.written()) > before + 2);
    };
    const startDaemon = async (limitMs: number) => {
      const child = spawn(process.execPath, [main, files.db, record(), String(limitMs)]);
      daemon = child;
      await once(child.stdout, "data");
      return child;
    };

    beforeEach(async () => {
      folder = await mkdtemp(join(tmpdir(), "skep-freezer-"));
      for (const [id, file] of Object.entries(files)) {
        writers.set(id, await startWriter(file, join(folder, id)));
      }
    });

    afterEach(async () => {
      daemon?.kill("SIGKILL");
      for (const writer of writers.values()) await writer.remove();
      await rm(folder, { recursive: true });
    });

    it("stops all writers and no reader, and counts the pause", async () => {
      const one = freezer();
      const db = must(writers.get("db"), "db");
      const pauseMs = await one.whileFrozen(["data"], options, async () => {
        const before = await db.written();
        await writesOn("reader");
        assert.equal(await db.written(), before);
        assert.equal(await hasStopped(files.other), true);
      });
      await writesOn("db");
      await writesOn("other");
      assert.ok(pauseMs > 0 && one.pausedMs("db") >= pauseMs);
      assert.equal(one.pausedMs("reader"), 0);
      assert.equal(existsSync(record()), false);
    });

    it("leaves a container paused that the user has paused", async () => {
      await freezeCgroup(files.other, systemClock, options.signal);
      await freezer().whileFrozen(["data"], options, async () => {});
      await writesOn("db");
      assert.equal(await hasStopped(files.other), true);
    });

    it("waits for a writer that is starting, and lets the next one wait", async () => {
      const one = freezer();
      const order: string[] = [];
      const start = (id: string) =>
        one.betweenPauses(mounting(id), () => writesOn("reader").then(() => order.push(id)));
      const starts = [start("early")];
      await one.whileFrozen(["data"], options, async () => {
        starts.push(start("late"));
        await start("reader");
        await writesOn("reader");
        order.push("copied");
      });
      await Promise.all(starts);
      assert.deepEqual(order, ["early", "reader", "copied", "late"]);
    });

    it("thaws at the limit, also while the work goes on", async () => {
      const slow = freezer().whileFrozen(["data"], { ...options, limitMs: 300 }, () =>
        writesOn("db"),
      );
      await assert.rejects(slow, { code: "DEADLINE_EXCEEDED" });
    });

    it("thaws when the daemon is killed", async () => {
      const child = await startDaemon(50_000);
      assert.equal(await hasStopped(files.db), true);
      child.kill("SIGKILL");
      await writesOn("db");
      await until("the record is gone", 20_000, () => !existsSync(record()));
    });

    it("thaws when the daemon hangs", async () => {
      (await startDaemon(1_000)).kill("SIGSTOP");
      await writesOn("db");
    });

    it("thaws at the next start what was recorded, and nothing else", async () => {
      await freezeCgroup(files.db, systemClock, options.signal);
      await freezeCgroup(files.other, systemClock, options.signal);
      await writeFile(record(), `${files.db}\n${fileOf("gone")}`);
      await freezer().thawLeftovers();
      await writesOn("db");
      assert.equal(await isFreezing(files.other), true);
    });
  });
}
