import type { VolumeBackupsInput } from "../../../../../../src/gen/skep/VolumeBackups.ts";
import { backupEntries } from "../../../../../../src/platform/problems/manager/journal/volume-entries.ts";
import { entryJson } from "../../../../../../src/rest/history/journal/entry-json.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { table } from "../../../../../support/tables.ts";

const running = { run: { id: "r" }, triedAt: { seconds: 100 } };
const ended = (pauseMs: number, seconds = 130) => ({
  triedAt: { seconds: 100 },
  result: { snapshotId: "0123456789", pauseMs, at: { seconds } },
});

table(
  "the journal's entry for a backup",
  (states: VolumeBackupsInput[]) => {
    const [before, after] = states.map((backups) =>
      completeObject("volume", { id: "data", name: "data", backups }),
    );
    if (!before || !after) throw new Error("a row needs two states");
    return backupEntries(createMemoryStore().store.view(), after, before, {
      id: "1",
      atMs: 900_000,
    })
      .map((first) => entryJson({ first, count: 1, lastMs: first.atMs }))
      .map(({ Time, Kind, IsFault, Text }) => `${Time} ${Kind}${IsFault ? "!" : ""} ${Text}`);
  },
  {
    "is at its pause": [
      [running, ended(2_340)],
      ["130 backup Volume data was backed up as 01234567, which paused its containers for 2.3s"],
    ],
    "is within the backup despite a node's wrong clock": [
      [running, ended(0, 5)],
      ["100 backup Volume data was backed up as 01234567, without a pause"],
    ],
    "has the pause of the attempt that failed": [
      [
        { ...running, failures: 1, pausedMs: 1_000 },
        { failures: 2, pausedMs: 1_250, error: "it is full" },
      ],
      [
        "900 backup! The backup of volume data paused its containers for 250ms, and failed: it is full",
      ],
    ],
    "says why one could not begin": [
      [{}, { failures: 1, error: "node east is down" }],
      ["900 backup! The backup of volume data failed: node east is down"],
    ],
    "is missing for its start": [[ended(5), { ...ended(5), ...running }], []],
    "is missing for a correction of the last one": [[{}, ended(0)], []],
  },
);
