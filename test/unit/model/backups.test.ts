import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { parseBackupChoice } from "../../../src/cli/volume/backup-choice.ts";
import { backupLabelProblem, nextBackupMs } from "../../../src/model/backups/backup-labels.ts";
import { expiredBackups, parseRetention } from "../../../src/model/backups/retention.ts";
import {
  backupsAmong,
  chooseBackup,
  dataTags,
  receiptTags,
} from "../../../src/platform/backups/model/backup-series.ts";
import { chooseBackupSet } from "../../../src/platform/backups/model/backup-set.ts";
import { expiredSnapshotIds } from "../../../src/platform/backups/model/expiry.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";
import { completeListing } from "../../support/volumes/complete-listing.ts";

const hosts = { host: "us", earlierHosts: ["parent"] };
const rules = (text: string) => must(parseRetention(text), text);

const keepOne = { host: "us", snapshotId: "new", retention: rules("1"), confirmedMs: 0 };

function backup(id: string, timeMs: number, host = "us"): [data: Snapshot, receipt: Snapshot] {
  const facts = { hostname: "n1", sizeBytes: 2, diskBytes: 1, companions: [] };
  return [
    { id, timeMs, host, paths: [], tags: dataTags("data", id) },
    { id: `${id}-receipt`, timeMs, host, paths: [], tags: receiptTags("data", id, facts) },
  ];
}

describe("the labels of backups", () => {
  const cases: [label: string, good: string[], bad: string[]][] = [
    [
      "skep.backup",
      ["@daily", "30 3 * * *", "off"],
      ["", "true", "0 0 30 2 *", "2030-01-01 10:00"],
    ],
    ["skep.backup.timezone", ["Europe/Berlin"], ["", "Mars/Olympus"]],
    [
      "skep.backup.keep",
      ["all", "7", "last=1, daily=7"],
      ["", "0", "daily=0", "7d", "1 2", "constructor=1"],
    ],
    ["skep.backup.max-pause", ["3s", "1h"], ["", "0", "5", "2h"]],
    ["skep.backups", [], ["@daily"]],
  ];
  for (const [label, good, bad] of cases) {
    it(`checks ${label}`, () => {
      const accepted = [...good, ...bad].filter((value) => !backupLabelProblem({ [label]: value }));
      assert.deepEqual(accepted, good);
    });
  }

  it("refuses a schedule for a cache", () => {
    assert.match(backupLabelProblem({ "skep.backup": "@daily", "skep.volume": "cache" }), /cache/);
  });

  it("reads a schedule in its zone", () => {
    const labels = { "skep.backup": "30 3 * * *", "skep.backup.timezone": "Europe/Berlin" };
    assert.equal(nextBackupMs(labels, Date.parse("2026-07-01")), Date.parse("2026-07-01T01:30Z"));
  });
});

describe("the retention of backups", () => {
  // March 2 is a Monday.
  const times = ["01-10T12:00", "03-01T12:00", "03-02T10:00", "03-02T12:00", "03-02T12:30"];
  const cases: [keep: string, kept: number[]][] = [
    ["all", [0, 1, 2, 3, 4]],
    ["1", [4]],
    ["hourly=2", [2, 4]],
    ["daily=3", [0, 1, 4]],
    ["weekly=2", [1, 4]],
    ["last=2 monthly=9", [0, 3, 4]],
    ["yearly=5", [4]],
  ];
  for (const [keep, kept] of cases) {
    it(`keeps ${keep}`, () => {
      const all = times.map((time, at) => ({ at, timeMs: Date.parse(`2026-${time}Z`) }));
      const gone = expiredBackups(all, rules(keep), Date.parse("2026-04-01"));
      assert.deepEqual(
        all.flatMap((one) => (gone.includes(one) ? [] : one.at)),
        kept,
      );
    });
  }

  const nowMs = Date.parse("2026-03-04T12:50Z");
  const agesInHours = [49, 48, 47, 3, 0.2, 0.1];
  const recent: [keep: string, expiredAges: number[]][] = [
    ["daily=7 weekly=4", [49]],
    ["daily=1", [49]],
    ["weekly=1", [49]],
    ["monthly=1", [49]],
    ["yearly=1", [49]],
    ["last=1 daily=1", [49]],
    ["last=6 daily=1", []],
    ["hourly=1", [49, 48, 47, 3]],
    ["last=2", [49, 48, 47, 3]],
    ["1", [49, 48, 47, 3, 0.2]],
  ];
  for (const [keep, expiredAges] of recent) {
    it(`removes the backups aged [${expiredAges}] hours with ${keep}`, () => {
      const all = agesInHours.map((age) => ({ age, timeMs: nowMs - age * 3_600_000 }));
      assert.deepEqual(
        expiredBackups(all, rules(keep), nowMs).map(({ age }) => age),
        expiredAges,
      );
    });
  }

  it("spares recent backups although the newest has a date far ahead", () => {
    const all = [nowMs - 2, nowMs - 1, 2 * nowMs].map((timeMs) => ({ timeMs }));
    assert.deepEqual(expiredBackups(all, rules("daily=1"), nowMs), []);
  });

  const series: [name: string, others: Snapshot[], want: string[]][] = [
    ["removes an old backup, its receipt first", backup("a", 1), ["a-receipt", "a"]],
    ["removes the half of an interrupted one", [backup("a", 1)[0]], ["a"]],
    ["leaves those of other swarms", [...backup("a", 1, "parent"), ...backup("b", 2, "other")], []],
    ["is not misled by one from the future", backup("a", 99), []],
    ["keeps the new one of two in the same second", backup("a", 5), ["a-receipt", "a"]],
  ];
  for (const [name, others, want] of series) {
    it(name, () => {
      assert.deepEqual(
        expiredSnapshotIds(completeListing([...others, ...backup("new", 5)]), keepOne),
        want,
      );
    });
  }

  it("removes nothing unless the new backup is complete", () => {
    const snapshots = [...backup("a", 1), ...backup("b", 2), backup("new", 5)[0]];
    assert.deepEqual(expiredSnapshotIds(completeListing(snapshots), keepOne), []);
  });
});

describe("the choice of a backup", () => {
  const snapshots = [
    ...[...backup("aa1", 10, "parent"), ...backup("aa2", 20), ...backup("bb", 30, "parent")],
    ...[...backup("cc", 40, "other"), backup("dd", 50)[0]],
  ];
  const cases: [name: string, choice: { id?: string; atMs?: number }, want: RegExp][] = [
    ["the latest is a complete one of this swarm", {}, /^aa2$/],
    ["a time takes the last one up to it", { atMs: 19 }, /^aa1$/],
    ["a time before all names the oldest", { atMs: 9 }, /the oldest is from/],
    ["an id may name another swarm's", { id: "cc" }, /^cc$/],
    ["an id must be unique", { id: "aa" }, /more digits/],
    ["a snapshot without a receipt is none", { id: "dd" }, /has no backup dd/],
  ];
  for (const [name, choice, want] of cases) {
    it(name, async () => {
      const choose = async () => chooseBackup("data", backupsAmong(snapshots, hosts), choice).id;
      assert.match(await choose().catch(String), want);
    });
  }

  it("reads --at", () => {
    const nowMs = Date.parse("2026-03-01T12:00Z");
    const read = (text: string) => parseBackupChoice(text, nowMs);
    assert.equal(read("3fa9c2d4"), "3fa9c2d4");
    assert.equal(read("2h"), "2026-03-01T10:00:00.000Z");
    assert.equal(read("2026-02-01 14:30+01:00"), "2026-02-01T13:30:00.000Z");
    assert.equal(read("2026-02-01"), new Date(2026, 1, 1, 23, 59, 59).toISOString());
    for (const text of ["", "soon", "2026-02-30", "2026-02-01 25:00", "99999999h"]) {
      assert.throws(() => read(text), /--at/, text);
    }
  });
});

describe("the backups of one instant", () => {
  const half = (volume: string, other: string, pair: string, timeMs: number): Snapshot[] => {
    const facts = { hostname: "n1", sizeBytes: 2, diskBytes: 1, companions: [other] };
    const common = { timeMs, host: "us", paths: [] };
    return [
      { id: `${pair}-${volume}`, ...common, tags: dataTags(volume, pair) },
      { id: "receipt", ...common, tags: receiptTags(volume, pair, facts) },
    ];
  };
  const snapshots = [
    ...half("data", "wal", "expired", 10),
    ...half("data", "wal", "whole", 20),
    ...half("wal", "data", "whole", 20),
    ...half("data", "wal", "broken", 30),
    ...half("wal", "data", "broken", 30).slice(0, 1),
  ];
  const cases: [name: string, choice: { id?: string; atMs?: number }, want: RegExp][] = [
    ["are the latest of which none is missing", {}, /^whole-data,whole-wal$/],
    ["are found by the id of one", { id: "whole" }, /^whole-data,whole-wal$/],
    ["are refused by id if one lacks its receipt", { id: "broken" }, /volume wal.*--alone/],
    ["are refused by time if one has expired", { atMs: 15 }, /volume wal.*--alone/],
  ];
  for (const [name, choice, want] of cases) {
    it(name, async () => {
      const all = backupsAmong(snapshots, hosts);
      const choose = async () =>
        chooseBackupSet("data", all, choice)
          .map(({ id }) => id)
          .join();
      assert.match(await choose().catch(String), want);
    });
  }
});
