import assert from "node:assert/strict";
import {
  backupsAmong,
  dataTags,
  receiptTags,
} from "../../../src/platform/backups/model/backup-series.ts";
import { expiredSnapshotIds } from "../../../src/platform/backups/model/expiry.ts";
import { holdTags, unreadablePlaceholder } from "../../../src/platform/backups/model/holds.ts";
import { orderTag } from "../../../src/platform/backups/model/snapshot-tags.ts";
import type { Snapshot } from "../../../src/platform/backups/restic/output.ts";
import { completeListing } from "../../support/volumes/complete-listing.ts";

/** A backup of the volumes "data" and "wal". Only the first changes. */
interface Step {
  readonly day?: number;
  /** The day by the node's clock. */
  readonly clock?: number;
  readonly bytes?: number;
  readonly dataId?: string;
  readonly stack?: string;
  readonly isOldNode?: boolean;
  /** The node can read none of the earlier snapshots. */
  readonly isBlind?: boolean;
}

const msOf = (day: number) => Date.UTC(2026, 0, 1 + day);

function saved(all: Snapshot[], volumeId: string, index: number, step: Step): Snapshot[] {
  const earlier = step.isBlind ? [unreadablePlaceholder("us")] : all;
  const { day = index, clock = day, stack = "" } = step;
  const { bytes = 100, dataId = "first" } = volumeId === "data" ? step : {};
  const [pair, timeMs] = [String(index), msOf(clock)];
  const next = { volumeId, timeMs, dataId, fileBytes: bytes };
  const more = step.isOldNode
    ? []
    : [orderTag(earlier, volumeId, timeMs), ...holdTags(earlier, next, msOf(day))];
  const facts = { hostname: "n1", sizeBytes: bytes, diskBytes: bytes, companions: [], stack };
  const common = { timeMs, host: "us", paths: [] };
  return [
    {
      id: `${volumeId}${pair}`,
      ...common,
      tags: [...dataTags(volumeId, pair), ...more.slice(0, 1)],
    },
    {
      id: `receipt${volumeId}${pair}`,
      ...common,
      tags: [...receiptTags(volumeId, pair, facts), ...more],
    },
  ];
}

describe("the backups that stay when one is to be kept", () => {
  const [wiped, old, blind] = [{ bytes: 0 }, { isOldNode: true }, { isBlind: true }];
  const cases: [name: string, steps: Step[], want: number[]][] = [
    ["are only the last while the size varies a little", [{}, { bytes: 60 }, { bytes: 900 }], [2]],
    ["include the last before a wipe", [{}, {}, wiped, wiped, wiped], [1, 4]],
    ["include it when the volume has grown again", [{}, wiped, {}, { day: 30 }], [0, 3]],
    ["lose it after 30 days", [{}, wiped, {}, { day: 31 }], [3]],
    ["count these from the wipe", [{}, { ...wiped, day: 99 }, { day: 128 }], [0, 2]],
    ["include the last before each replacement", [{}, { dataId: "b" }, {}, {}], [0, 1, 3]],
    ["survive a clock that is ahead", [{}, wiped, { clock: 999 }, {}], [0, 3]],
    ["survive a clock that is behind", [{}, { ...wiped, clock: -99 }, { clock: -98 }], [0, 2]],
    [
      "include the last before a wipe on an older node",
      [old, old, { ...old, ...wiped }, { ...old, ...wiped }],
      [1, 3],
    ],
    ["are all until a backup has seen a complete list", [{}, blind, blind], [0, 1, 2]],
    ["are only the last after that", [{}, blind, {}], [2]],
    [
      "include the last before a wipe, if it was unreadable",
      [{}, { ...wiped, ...blind }, wiped, wiped],
      [0, 3],
    ],
    [
      "include one whose hold was unreadable",
      [{}, wiped, { ...wiped, ...blind }, wiped, wiped],
      [0, 4],
    ],
    ["include those of a former owner", [{ stack: "a" }, { stack: "b" }, { stack: "b" }], [0, 2]],
  ];
  for (const [name, steps, want] of cases) {
    it(name, () => {
      const volumeIds = ["data", "wal"];
      let all: Snapshot[] = [];
      for (const [index, step] of steps.entries()) {
        all.push(...volumeIds.flatMap((id) => saved(all, id, index, step)));
        const retention = new Map([["last", 1]] as const);
        const rules = { host: "us", retention, confirmedMs: msOf(step.day ?? index) };
        const gone = volumeIds.flatMap((id) =>
          expiredSnapshotIds(completeListing(all), { ...rules, snapshotId: `${id}${index}` }),
        );
        all = all.filter(({ id }) => !gone.includes(id)).sort((a, b) => a.timeMs - b.timeMs);
      }
      const left = backupsAmong(all, { host: "us", earlierHosts: [] });
      for (const id of volumeIds) {
        assert.deepEqual(
          left.flatMap(({ volumeId, pair }) => (volumeId === id ? Number(pair) : [])),
          want,
          id,
        );
      }
    });
  }
});
