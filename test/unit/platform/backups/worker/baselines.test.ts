import assert from "node:assert/strict";
import { isCurrent } from "../../../../../src/platform/backups/worker/baseline.ts";

const hourMs = 3_600_000;

describe("the baseline of a volume's backups", () => {
  const cases: [
    name: string,
    copyId: string | undefined,
    savedHoursAgo: number,
    fullHoursAgo: number,
    want: boolean,
  ][] = [
    ["serves a daily schedule", "copy", 25, 160, true],
    ["ends when backups have stopped", "copy", 26, 26, false],
    ["ends a week after the last full backup", "copy", 1, 168, false],
    ["ends when the volume was restored", "other", 1, 1, false],
    ["ends when the volume was moved or removed", undefined, 1, 1, false],
  ];
  for (const [name, copyId, savedHoursAgo, fullHoursAgo, want] of cases) {
    it(name, () => {
      const ids = {
        volumeName: "data",
        copyId: "copy",
        parentId: "s",
        backupId: "s",
        markerId: "r",
      };
      const times = { savedAtMs: -savedHoursAgo * hourMs, fullAtMs: -fullHoursAgo * hourMs };
      assert.equal(isCurrent({ ...ids, ...times }, copyId, 0), want);
    });
  }
});
