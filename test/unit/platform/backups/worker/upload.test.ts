import assert from "node:assert/strict";
import type {
  StagedMember,
  Upload,
} from "../../../../../src/platform/backups/worker/backup-job.ts";
import { FullBackupNeeded } from "../../../../../src/platform/backups/worker/scratch.ts";
import { uploadCopies } from "../../../../../src/platform/backups/worker/upload.ts";
import { inOrder, Steps, success } from "../../../../support/fakes/faults.ts";
import { tempFolder, writeFiles } from "../../../../support/folders.ts";
import { partOf } from "../../../../support/tables.ts";

describe("the upload of a backup", () => {
  inOrder("of one volume", ["data 1", "marker 1", success], (steps) => upload(steps, ["a"]));

  inOrder("of two volumes", ["data 2", "marker 1"], (steps) => upload(steps, ["a", "b"]));

  it("marks no snapshot in which restic has read a placeholder, even if that cannot be removed", async () => {
    const steps = new Steps({ name: "forget", strike: () => Promise.reject(new Error("locked")) });
    await assert.rejects(upload(steps, ["a"], 1), FullBackupNeeded);
    assert.deepEqual([...steps.begun], ["data 1", "forget"]);
  });
});

function upload(steps: Steps, volumeIds: readonly string[], placeholders = 0): Promise<unknown> {
  const members = volumeIds.map((id) => {
    const folder = writeFiles(tempFolder("scratch"), { "_data/row": "1", "passes/list": "" });
    return partOf<StagedMember>({ volume: { id }, folder, command: () => partOf({}) });
  });
  const counts = { data: 0, marker: 0 };
  const context = partOf<Upload>({
    job: { members, access: { host: "cluster1" }, signal: new AbortController().signal },
    restic: {
      async backup(_access, { source }) {
        const kind = "folder" in source ? "data" : "marker";
        counts[kind] += 1;
        await steps.step(`${kind} ${counts[kind]}`)();
        return partOf({ snapshotId: kind, totalBytes: 1, unmodifiedFiles: 0 });
      },
      forget: steps.step("forget"),
    },
    pair: "p",
    timeMs: 0,
    earlier: [],
  });
  // The real measurement runs in a jail, which needs root.
  return uploadCopies(members, context, async () => ({ placeholders, diskBytes: 1 }));
}
