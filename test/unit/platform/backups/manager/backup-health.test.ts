import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import { systemClock } from "../../../../../src/base/clock.ts";
import { silentLogger } from "../../../../../src/base/log.ts";
import type { RepositoryStatus } from "../../../../../src/gen/skep/RepositoryStatus.ts";
import type { VolumeBackupsInput } from "../../../../../src/gen/skep/VolumeBackups.ts";
import { timestampMs, toTimestamp } from "../../../../../src/model/time.ts";
import { nextCheck } from "../../../../../src/platform/backups/manager/checks/check-schedule.ts";
import { RepositoryScan } from "../../../../../src/platform/backups/manager/checks/scan.ts";
import { backupDueMsOf } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import { repositoryAccess } from "../../../../../src/platform/backups/manager/repository/access.ts";
import { dataTags } from "../../../../../src/platform/backups/model/backup-series.ts";
import { type Reason, resticError } from "../../../../../src/platform/backups/restic/failure.ts";
import type { Maintenance } from "../../../../../src/platform/backups/restic/maintenance.ts";
import type { Snapshot } from "../../../../../src/platform/backups/restic/output.ts";
import {
  repositoryProblems,
  volumeBackupProblems,
} from "../../../../../src/platform/problems/manager/detection/backup-problems.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";

import { stateWith } from "../../../../support/fakes/states.ts";

const dayMs = 86_400_000;
const nowMs = Date.UTC(2026, 2, 1);

describe("the schedule of checks", () => {
  for (const everyDays of [1, 4, 29]) {
    it(`reads all data within a month, if a leader runs every ${everyDays} days`, () => {
      let status: Partial<RepositoryStatus> = { checkedAt: toTimestamp(nowMs), checkedPart: 7 };
      const read = new Set<number | string>();
      for (
        let atMs = nowMs + everyDays * dayMs;
        atMs < nowMs + 30 * dayMs;
        atMs += everyDays * dayMs
      ) {
        const { shares, lastPart } = must(nextCheck(status, atMs, 0), "a check");
        for (const share of shares)
          read.add(typeof share === "string" ? share : share.part / share.of);
        status = { checkedAt: toTimestamp(atMs), checkedPart: lastPart };
        assert.equal(nextCheck(status, atMs + dayMs - 1, dayMs), undefined);
      }
      assert.ok(read.has("all") || (read.size === 25 && read.has(1)));
    });
  }

  it("repeats a failed check after ten minutes", () => {
    const status = { checkedAt: toTimestamp(nowMs), checkError: "no answer" };
    assert.deepEqual(
      [599_000, 600_000].map((ms) => Boolean(nextCheck(status, nowMs, ms))),
      [false, true],
    );
  });

  it("is not delayed by a date in the future, and neither are backups", () => {
    const future = toTimestamp(nowMs + 400 * dayMs);
    assert.ok(nextCheck({ checkedAt: future }, nowMs, 0));
    const volume = completeObject("volume", {
      labels: { "skep.backup": "@daily" },
      backups: { triedAt: future },
    });
    assert.equal(backupDueMsOf(stateWith({ cluster: [aCluster()] }), volume, nowMs), nowMs);
  });
});

/** Backups are numbered by their time. The store remembers number 2, and keeps one. */
interface Given {
  readonly listed: readonly number[];
  readonly backups?: VolumeBackupsInput;
  readonly listing?: Reason;
  readonly forgetting?: Reason;
  readonly isDamaged?: boolean;
  /** The id of a snapshot that restic skips. */
  readonly skipped?: string;
}

async function afterThreeSurveys({
  listed,
  backups,
  listing,
  forgetting,
  isDamaged,
  skipped,
}: Given): Promise<string> {
  const memory = createMemoryStore();
  const { store } = memory;
  const status = isDamaged ? { damage: { text: "lost" } } : {};
  memory.seed("cluster", aCluster({ repository: { id: "r", spec: { location: "/r" }, status } }));
  const state = {
    lastAt: toTimestamp(2),
    result: { snapshotId: "2", at: toTimestamp(2) },
    ...backups,
  };
  memory.seed(
    "volume",
    completeObject("volume", { id: "data", labels: { "skep.backup.keep": "1" }, backups: state }),
  );
  const access = must(repositoryAccess(store.view()), "the access");
  let all = listed.flatMap((timeMs): Snapshot[] => {
    const data = {
      id: `${timeMs}`,
      timeMs,
      host: access.host,
      paths: [],
      tags: dataTags("data", `${timeMs}`),
    };
    return [data, { ...data, id: `r${timeMs}`, tags: [...data.tags, "receipt"] }];
  });
  const maintenance: Pick<Maintenance, "snapshotIds" | "evictSnapshots"> = {
    evictSnapshots: async () => {},
    snapshotIds: () =>
      listing
        ? Promise.reject(resticError(listing, "/r"))
        : Promise.resolve(all.map(({ id }) => id)),
  };
  const forget = (_: unknown, ids: readonly string[]) => {
    if (forgetting === undefined) all = all.filter(({ id }) => !ids.includes(id));
    return forgetting ? Promise.reject(resticError(forgetting, "/r")) : Promise.resolve();
  };
  const restic = {
    maintenance: maintenance as Maintenance,
    snapshots: async () => all.filter(({ id }) => id !== skipped),
    forget,
  };
  const { signal } = new AbortController();
  const survey = new RepositoryScan();
  for (let round = 0; round < 3; round += 1) {
    await survey.run({
      store,
      restic,
      access,
      signal,
      clock: systemClock,
      log: silentLogger,
      nowMs: () => nowMs,
    });
  }
  const volume = must(store.view().get("volume", "data"), "the volume");
  const problems = [
    ...volumeBackupProblems(store.view(), volume, nowMs),
    ...repositoryProblems(store.view()),
  ];
  return [
    `shows ${timestampMs(volume.backups?.lastAt)} of ${all.length / 2}`,
    ...((backupDueMsOf(stateWith({ cluster: [aCluster()] }), volume, nowMs) ?? Infinity) <= nowMs
      ? ["due"]
      : []),
    ...problems.map(({ id }) => id.split("/").at(-1)),
  ].join(", ");
}

describe("the survey of the repository", () => {
  const expiring = (minutes: number) => ({
    listed: [1, 2],
    backups: { expiry: { since: toTimestamp(nowMs - minutes * 60_000) } },
  });
  const cases: [name: string, given: Given, want: string][] = [
    ["changes nothing while all is there", { listed: [1, 2] }, "shows 2 of 2"],
    ["asks for a backup when it is empty", { listed: [] }, "shows 0 of 0, due"],
    ["shows what an older copy of it has", { listed: [1] }, "shows 1 of 1, due"],
    [
      "does not fall back to an older backup if the last is unreadable",
      { listed: [1, 2], skipped: "r2" },
      "shows 2 of 2, repository",
    ],
    [
      "removes nothing while a snapshot is unreadable",
      { ...expiring(0), skipped: "r1" },
      "shows 2 of 2, repository",
    ],
    ["accepts a later backup", { listed: [3] }, "shows 3 of 1"],
    [
      "keeps what it knows while it is gone",
      { listed: [2], listing: "missing" },
      "shows 2 of 1, repository",
    ],
    [
      "shows the backup again when it is back",
      { listed: [2], backups: { lastAt: null } },
      "shows 2 of 1",
    ],
    [
      "takes silence for no loss",
      { listed: [2], listing: "unreachable" },
      "shows 2 of 1, repository",
    ],
    ["removes what a node has left", expiring(0), "shows 2 of 1"],
    ["waits for a lock", { ...expiring(59), forgetting: "locked" }, "shows 2 of 2"],
    [
      "tells of a lock that lasts",
      { ...expiring(61), forgetting: "locked" },
      "shows 2 of 2, expiry",
    ],
    [
      "tells of a removal without effect",
      { ...expiring(0), forgetting: "not-removed" },
      "shows 2 of 2, expiry",
    ],
    [
      "removes nothing while it is damaged",
      { ...expiring(0), isDamaged: true },
      "shows 2 of 2, damage",
    ],
  ];
  for (const [name, given, want] of cases) {
    it(name, async () => assert.equal(await afterThreeSurveys(given), want));
  }
});
