import assert from "node:assert/strict";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { backupPolicyOf } from "../../../../../src/platform/backups/manager/backup-policy.ts";
import { backupReconciler } from "../../../../../src/platform/backups/manager/backup-reconciler.ts";
import { defaultCoverageOf } from "../../../../../src/platform/backups/manager/default-coverage.ts";
import { backupDueMsOf } from "../../../../../src/platform/backups/manager/plan-backup.ts";
import { planBackupGroup } from "../../../../../src/platform/backups/manager/plan-group.ts";
import { volumeBackupProblems } from "../../../../../src/platform/problems/manager/detection/backup-problems.ts";
import { effectiveLabelsOf } from "../../../../../src/platform/storage/manager/volumes/foreign-users.ts";
import { aCluster } from "../../../../support/fakes/builders.ts";
import { aHolder, down, type State } from "../../../../support/fakes/states.ts";
import { having, table } from "../../../../support/tables.ts";
import {
  aMount,
  aMounter,
  homeOn,
  leaderContext,
  ofShop,
  usedBy,
  volumeIn,
} from "../../storage/manager/volumes/mounting-services.ts";
import {
  ofData,
  type Situation,
  stateOf,
  withLog,
} from "../../storage/manager/volumes/used-volumes.ts";

const { nowMs } = leaderContext;
const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const repositoryWith = (status: object): State => ({
  cluster: [aCluster({ repository: { id: "r", spec: { location: "/backups" }, status } })],
});
const since = (ms: number) => repositoryWith({ defaultScheduleAt: toTimestamp(ms) });
const started = since(nowMs - dayMs);
const labelled = (schedule: string) => ({ labels: { "skep.backup": schedule } });
const ofPreview = { labels: ofShop, ...usedBy("shop_db") };
const preview = (keptVolumes: string[]): State => ({
  ...started,
  service: [aMounter("shop_db")],
  expiry: [{ id: "shop", lifetimeMs: hourMs, keptVolumes }],
});
const none = having({ source: "none", isScheduled: false, keep: "" });
const waiting = having({ source: "default", isScheduled: false });

table("a volume's backup policy", ofData(backupPolicyOf), {
  "is daily by default, with a bounded retention": [
    [{}, started],
    having({ source: "default", isScheduled: true, keep: /^daily=7/, isKeepDefault: true }),
  ],
  "keeps all backups of an explicit schedule": [
    [labelled("@daily"), started],
    having({ source: "label", isScheduled: true, keep: "" }),
  ],
  "takes a retention without a schedule": [
    [{ labels: { "skep.backup.keep": "3" } }, started],
    having({ source: "default", keep: "3", isKeepDefault: false }),
  ],
  "follows a volume that is written with it": [
    [{}, withLog(labelled("@weekly"), started)],
    having({ source: "group", isScheduled: false, keep: "" }),
  ],
  "does not follow one that is off": [
    [{}, withLog(labelled("off"), started)],
    having({ source: "default" }),
  ],
  "is none without a repository": [[{}, { cluster: [aCluster()] }], none],
  "is none if it is off": [[labelled("off"), started], none],
  "is none for a cache": [[{ labels: { "skep.volume": "cache" } }, started], none],
  "is none in a preview": [[ofPreview, preview([])], none],
  "is the default if it outlasts the preview": [
    [ofPreview, preview(["data"])],
    having({ source: "default" }),
  ],
  "waits for a node that is down": [[{}, { ...started, node: [aHolder(1, [{}], down)] }], waiting],
  "waits for data": [[{ home: null }, started], waiting],
});

// The store dates the volume at `nowMs`.
const runsAfter = ([minutes, ...situation]: [number, ...Situation]) => {
  const tx = stateOf(situation);
  const context = { ...leaderContext, nowMs: nowMs + minutes * minuteMs };
  return planBackupGroup(tx, volumeIn(tx), context).map(({ backups }) => backups?.run?.isDefault);
};

table("the default schedule starts backups", runsAfter, {
  "of a whole group": [
    [6, {}, withLog({}, started)],
    [true, true],
  ],
  "but none that a user has asked for": [
    [6, { backups: { requestedId: "b" } }, started],
    [undefined],
  ],
  "not of a new volume": [[4, {}, started], []],
  "not in its own first five minutes": [[6, {}, since(nowMs + 2 * minuteMs)], []],
  "not twice a day": [[6, { backups: { triedAt: toTimestamp(nowMs) } }, started], []],
  "again the next day": [[1440, { backups: { triedAt: toTimestamp(nowMs) } }, started], [true]],
});

describe("the default schedule", () => {
  it("spreads the nodes over the first four hours of the day", () => {
    const timesOfDay = Array.from({ length: 20 }, (_, n) => {
      const volume = { home: homeOn(n), backups: { triedAt: toTimestamp(nowMs) } };
      const tx = stateOf([volume, { ...started, node: [aHolder(n)] }]);
      return (backupDueMsOf(tx, volumeIn(tx)) ?? Number.NaN) % dayMs;
    });
    assert.ok(timesOfDay.every((ms) => ms < 4 * hourMs));
    assert.ok(new Set(timesOfDay).size > 15);
  });

  const lastYear = toTimestamp(nowMs - 365 * dayMs);
  const older: Record<string, State> = {
    "an older repository": repositoryWith({ prunedAt: lastYear }),
    "a start that a wrong clock has set": since(nowMs + 365 * dayMs),
  };
  for (const [name, given] of Object.entries(older)) {
    it(`gives an hour's notice for ${name}, and reports nothing as overdue`, () => {
      const tx = stateOf([{ backups: { triedAt: lastYear, lastAt: lastYear } }, given]);
      for (const change of backupReconciler.reconcile(tx, "", leaderContext).changes) change(tx);
      assert.deepEqual(backupReconciler.reconcile(tx, "", leaderContext).changes, []);
      const minutes = ((backupDueMsOf(tx, volumeIn(tx)) ?? 0) - nowMs) / minuteMs;
      assert.equal(Math.floor(minutes), 65);
      assert.deepEqual(volumeBackupProblems(tx, volumeIn(tx), nowMs), []);
      assert.deepEqual(defaultCoverageOf(tx).added, [{ id: "data", sizeBytes: 0 }]);
    });
  }

  it("returns when a stack's file no longer turns it off", () => {
    const ownLabels = { ...ofShop, "skep.backup": "off" };
    const tx = stateOf([{ ...ofPreview, ownLabels }, { service: [aMounter("shop_db")] }]);
    assert.deepEqual(effectiveLabelsOf(tx, volumeIn(tx)), ofShop);
  });
});

const global = (mount: Parameters<typeof aMount>, copy = {}): Situation => [
  {},
  {
    ...started,
    service: [aMounter("agent", [aMount(...mount)], { spec: { global: {}, replicated: null } })],
    node: [aHolder(1, [{}, { id: "own", name: "own-1", ...copy }])],
  },
];

table(
  "the volumes that cannot be backed up",
  ofData((tx) => defaultCoverageOf(tx).unsaved),
  {
    "include a global service's": [global(["own-1"]), ["own-1"]],
    "include one for each node": [global(["own-{{.Node.ID}}"]), ["own-1"]],
    "include a standalone container's": [global(["data"], { containers: ["c"] }), ["own-1"]],
    "omit an empty one": [global(["own-1"], { isEmpty: true }), []],
    "omit one that is only read": [global(["own-1:/data:ro"]), []],
    "omit one that is off": [global(["own-1", labelled("off")]), []],
    "omit one that was created as off": [global(["own-1"], labelled("off")), []],
    "omit a cache": [global(["own-1", { labels: { "skep.volume": "cache" } }]), []],
    "omit a share": [global(["own-1"], { state: "COPY_EXTERNAL" }), []],
  },
);
