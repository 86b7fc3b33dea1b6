import assert from "node:assert/strict";
import { mkdtempSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { mount, unmount } from "../../../src/base/kernel/linux.ts";
import { AssignmentStore } from "../../../src/worker/agent/assignment-store.ts";
import { aTask } from "../../support/fakes/builders.ts";

describe("the task store of a node whose disk was full", () => {
  let disk = "";
  before(function () {
    if (process.geteuid?.() !== 0) this.skip();
    disk = mkdtempSync(join(tmpdir(), "skep-tasks-"));
    mount("tmpfs", disk, "tmpfs", 0, "size=1m");
  });
  after(() => {
    if (disk === "") return;
    unmount(disk);
    rmdirSync(disk);
  });

  it("opens although its first manifest has never reached the disk", async () => {
    const folder = mkdtempSync(join(disk, "cut-"));
    writeFileSync(join(folder, "CURRENT"), "MANIFEST-000001\n");
    writeFileSync(join(folder, "MANIFEST-000001"), "");
    const store = await AssignmentStore.open(folder);
    assert.equal((await store.load()).statuses.size, 0);
    await store.close();
  });

  it("has everything after a restart, also what it could not write at first", async () => {
    const status = must(aTask({ status: { message: "x".repeat(10_000) } }).status, "a status");
    const [folder, filler] = [join(disk, "tasks"), join(disk, "filler")];
    const store = await AssignmentStore.open(folder);
    for (const id of ["before", "removed"]) await store.saveStatus(id, status);
    assert.throws(() => writeFileSync(filler, Buffer.alloc(2 ** 20)), /ENOSPC/);
    await assert.rejects(store.saveStatus("during", status));
    await store.removeStatus("removed").catch(() => {});
    rmSync(filler);
    await store.saveStatus("later", status);
    await store.close();
    const again = await AssignmentStore.open(folder);
    const { statuses } = await again.load();
    await again.close();
    assert.deepEqual([...statuses.keys()], ["before", "during", "later"]);
  });
});
