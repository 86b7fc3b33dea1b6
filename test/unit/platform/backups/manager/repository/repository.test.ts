import assert from "node:assert/strict";
import type { Repository } from "../../../../../../src/gen/skep/Repository.ts";
import type { RepositoryStatus } from "../../../../../../src/gen/skep/RepositoryStatus.ts";
import { toDuration, toTimestamp } from "../../../../../../src/model/time.ts";
import {
  type ClusterSnapshot,
  chooseSnapshot,
  clusterSnapshots,
  expiredSnapshots,
  tagsOf,
} from "../../../../../../src/platform/backups/manager/repository/cluster-snapshots.ts";
import {
  nextJob,
  type RepositoryScheduleState,
} from "../../../../../../src/platform/backups/manager/repository/schedule.ts";
import { completeListing } from "../../../../../support/volumes/complete-listing.ts";

const nowMs = Date.UTC(2026, 2, 20, 12);
const hourMs = 3_600_000;
const ago = (seconds: number): number => nowMs - seconds * 1000;
const hoursAgo = (hours: number) => toTimestamp(nowMs - hours * hourMs);

describe("the schedule of the swarm's backups", () => {
  const repositoryWith = (status: Partial<RepositoryStatus>): Repository => ({
    ...{ id: "id", nodePassword: "", nodeKeyId: "", requests: 1 },
    spec: {
      ...{ location: "/backups", passwordSecret: "", sftpKeySecret: "", sftpHostKeys: [] },
      ...{ s3AccessKeySecret: "", s3SecretKeySecret: "", s3Region: "", s3CaSecret: "" },
      ...{ clusterInterval: toDuration(hourMs), clusterKeepDays: 30 },
    },
    status: {
      ...{ backupAt: hoursAgo(0.5), snapshotId: "", digest: "", backupError: "" },
      ...{ prunedAt: hoursAgo(23), pruneError: "", answeredRequests: 1, ...status },
    },
  });
  const empty: RepositoryScheduleState = {
    ...{ changedAtMs: undefined, hasNewerVolumeBackup: false },
    ...{ triedBackupAtMs: undefined, triedPruneAtMs: undefined },
  };
  const justTried = { triedBackupAtMs: ago(59) };
  const volumeSaved = { ...justTried, changedAtMs: nowMs, hasNewerVolumeBackup: true };
  const failure = { backupError: "full" };
  const unpruned = { prunedAt: hoursAgo(24) };
  const cases: [
    string,
    Partial<RepositoryStatus>,
    Partial<RepositoryScheduleState>,
    ReturnType<typeof nextJob>,
  ][] = [
    ["nothing is due", {}, {}, undefined],
    ["there is no backup", { backupAt: null }, {}, "backup"],
    ["the interval has passed", { backupAt: hoursAgo(1) }, {}, "backup"],
    ["the last backup lies far in the future", { backupAt: hoursAgo(-48) }, {}, "backup"],
    ["a user asks just after a failure", { ...failure, answeredRequests: 0 }, justTried, "backup"],
    ["a change is fresh", {}, { changedAtMs: ago(9) }, undefined],
    ["a change has settled", {}, { changedAtMs: ago(10) }, "backup"],
    ["a change follows a backup closely", {}, { ...justTried, changedAtMs: ago(30) }, undefined],
    ["a volume was saved after a change", {}, volumeSaved, "backup"],
    ["a volume was saved without a change", {}, { hasNewerVolumeBackup: true }, undefined],
    ["a volume was saved, but the swarm has just failed", failure, volumeSaved, undefined],
    ["a failure is a minute old", failure, { triedBackupAtMs: ago(60) }, "backup"],
    ["the last prune is a day old", unpruned, {}, "prune"],
    ["both are due", { ...unpruned, backupAt: hoursAgo(1) }, {}, "backup"],
    ["a prune is due while backups fail", { ...unpruned, ...failure }, justTried, undefined],
    ["a prune was just tried", unpruned, { triedPruneAtMs: ago(599) }, undefined],
    ["a prune was tried ten minutes ago", unpruned, { triedPruneAtMs: ago(600) }, "prune"],
  ];
  for (const [name, status, memory, want] of cases) {
    it(`makes ${want === undefined ? "nothing" : `a ${want}`} when ${name}`, () => {
      assert.equal(nextJob(repositoryWith(status), { ...empty, ...memory }, nowMs), want);
    });
  }

  it("saves an unchanged swarm to S3 each hour only if a user has chosen that", () => {
    const jobs = [false, true].map((hasExactInterval) => {
      const { spec, ...rest } = repositoryWith({ backupAt: hoursAgo(5) });
      const onS3 = spec && { ...spec, location: "s3:store.test/bucket", hasExactInterval };
      return nextJob({ ...rest, spec: onS3 }, empty, nowMs);
    });
    assert.deepEqual(jobs, [undefined, "backup"]);
  });
});

describe("the swarm's snapshots", () => {
  const saved = (id: string, hours: number, host = "own"): ClusterSnapshot => {
    return { id, timeMs: nowMs - hours * hourMs, host, clusterId: "c", manager: "m", index: 0 };
  };

  // Ages in hours, oldest first. It is noon.
  const cases: [name: string, keepDays: number, ages: number[], expired: number[]][] = [
    ["all of the last 48 hours", 1, [49, 48, 25, 2, 1], [49]],
    ["the last one of each day", 3, [118, 98, 88, 78, 74, 1], [118, 98, 78]],
    ["as many days after a long pause", 2, [2400, 1200, 960], [2400]],
    ["the only one, however old", 1, [9000], []],
    ["those that lie in the future", 1, [-48, -72], []],
  ];
  for (const [name, keepDays, ages, expired] of cases) {
    it(`keeps ${name}, and those of other swarms`, () => {
      const all = [saved("other", 9999, "other"), ...ages.map((age) => saved(String(age), age))];
      assert.deepEqual(
        expiredSnapshots(
          completeListing(all.map((swarm) => ({ ...swarm, tags: tagsOf(swarm), paths: [] }))),
          { host: "own", keepDays, nowMs },
        ).map(Number),
        expired,
      );
    });
  }

  it("takes the latest state for the latest backup, although a manager's clock was wrong", () => {
    const listed = (id: string, hours: number, index: number) => {
      const tags = tagsOf({ clusterId: "c", manager: "m,1", index });
      return { ...saved(id, hours), tags, paths: [] };
    };
    const volume = { ...listed("volume", 0, 0), tags: ["volume=data"] };
    const all = completeListing([listed("new", 900, 10), listed("old", 72, 9), volume]);
    assert.deepEqual(chooseSnapshot(clusterSnapshots(all), ""), {
      ...saved("new", 900),
      manager: "m1",
      index: 10,
    });
    assert.deepEqual(expiredSnapshots(all, { host: "own", keepDays: 1, nowMs }), ["old"]);
  });

  it("lets the user choose where it would have to guess", () => {
    const all = [saved("aa", 3), saved("ab", 2), saved("b", 1, "other")];
    assert.equal(chooseSnapshot(all, "aa").id, "aa");
    assert.throws(() => chooseSnapshot(all, ""), /several swarms .* among b \(.*\), ab \([^)]*\)$/);
    assert.throws(() => chooseSnapshot(all, "a"), /several backups begin with a/);
    assert.throws(() => chooseSnapshot(all, "c"), /no backup c of a swarm: --list/);
    assert.throws(() => chooseSnapshot([], ""), /no backup of a swarm/);
  });
});
