import assert from "node:assert/strict";
import type { VolumeInput } from "../../../../../src/gen/skep/Volume.ts";
import { backupDueMsOf } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import {
  markIfUnused,
  resumeIfUsed,
} from "../../../../../src/platform/backups/manager/suspended-schedule.ts";
import {
  snapshotsToForget,
  unusedStagingIds,
} from "../../../../../src/platform/backups/model/expiry.ts";
import type { Snapshot } from "../../../../../src/platform/backups/restic/output.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { LeaderLoops } from "../../../../support/fakes/leader-loops.ts";
import { completeListing } from "../../../../support/volumes/complete-listing.ts";

describe("the backups of a removed stack's volume", () => {
  const home = { nodeId: "n1", copyId: "c1", generation: 7 };
  const used = { users: [{ service: "shop_db", isCurrent: true }] };
  const volumeWith = (more: VolumeInput) =>
    completeObject("volume", {
      name: "shop_data",
      labels: { "skep.backup": "@daily" },
      home,
      ...more,
    });
  const rows: [name: string, atLastBackup: VolumeInput, now: VolumeInput, isDue: boolean][] = [
    ["go on until one has the last writes", used, {}, true],
    ["rest after that", {}, {}, false],
    ["go on when a service is back", {}, used, true],
    ["go on when the data has changed", {}, { home: { ...home, generation: 8 } }, true],
    ["go on when the data was replaced", {}, { home: { ...home, copyId: "c2" } }, true],
    ["go on when the repository has lost the last", {}, { backups: { missing: {} } }, true],
  ];
  for (const [name, atLastBackup, now, isDue] of rows) {
    it(name, () => {
      const view = new LeaderLoops(1).memory.store.view();
      const mark = markIfUnused(view, volumeWith(atLastBackup));
      const volume = volumeWith({ ...now, backups: { ...now.backups, ...mark } });
      assert.equal(
        backupDueMsOf(view, {
          ...volume,
          backups: resumeIfUsed(view, volume) ?? volume.backups,
        }) !== undefined,
        isDue,
      );
    });
  }

  it("are forgotten only as far as they are chosen and this swarm's", () => {
    const backup = (pair: string, host = "us", volume = "shop_data"): Snapshot[] =>
      ["data", "receipt"].map((kind) => ({
        id: `${pair} ${volume} ${kind}`,
        host,
        timeMs: 1,
        paths: [],
        tags: [`volume=${volume}`, `pair=${pair}`, kind],
      }));
    const snapshots = [
      ...backup("own"),
      ...backup("own", "us", "shop_log"),
      ...backup("inherited", "them"),
      ...backup("of-another-stack"),
      ...backup("half").slice(0, 1),
    ];
    const chosen = { host: "us", volumeId: "shop_data", pairs: new Set(["own", "inherited"]) };
    assert.deepEqual(snapshotsToForget(completeListing(snapshots), chosen), [
      "own shop_data data",
      "own shop_data receipt",
      "half shop_data data",
    ]);
  });
});

describe("staging snapshots", () => {
  it("are forgotten if they are this swarm's and no backup of their volume is running", () => {
    const snapshots = [
      ["left", "us", "skep-staging", "volume=idle"],
      ["used", "us", "skep-staging", "volume=busy"],
      ["foreign", "them", "skep-staging", "volume=idle"],
      ["backup", "us", "skep-volume", "volume=idle"],
    ].map(([id = "", host = "", ...tags]) => ({ id, host, tags, timeMs: 1, paths: [] }));
    assert.deepEqual(
      unusedStagingIds(snapshots, "us", (id) => id === "busy"),
      ["left"],
    );
  });
});
