import { must } from "../../../src/base/assert.ts";
import { parseRetention } from "../../../src/model/backups/retention.ts";
import { dataTags } from "../../../src/platform/backups/model/backup-series.ts";
import { expiredSnapshotIds } from "../../../src/platform/backups/model/expiry.ts";
import {
  defaultScheduleTag,
  receiptTag,
} from "../../../src/platform/backups/model/snapshot-tags.ts";
import { table } from "../../support/tables.ts";
import { completeListing } from "../../support/volumes/complete-listing.ts";

const msOf = (index: number) => Date.UTC(2026, 0, 1 + 10 * index);

/** `history` has a letter for each backup: "d" by the default schedule, and "r" on request. */
function expired([history, isKeepDefault]: [string, boolean]): string[] {
  const snapshots = [...history].flatMap((kind, index) => {
    const data = {
      id: `b${index}`,
      timeMs: msOf(index),
      host: "us",
      paths: [],
      tags: dataTags("data", `${index}`),
    };
    const tags = [...data.tags, receiptTag, ...(kind === "d" ? [defaultScheduleTag] : [])];
    return [data, { ...data, id: `receipt${index}`, tags }];
  });
  return expiredSnapshotIds(completeListing(snapshots), {
    host: "us",
    snapshotId: `b${history.length - 1}`,
    retention: must(parseRetention("daily=2"), "the retention"),
    confirmedMs: msOf(history.length),
    isKeepDefault,
  }).filter((id) => id.startsWith("b"));
}

table("the default retention", expired, {
  "removes what the default schedule has made": [
    ["dddd", true],
    ["b0", "b1"],
  ],
  "spares earlier and requested backups": [["rrdrdd", true], ["b2"]],
  "does not count them": [["ddrrr", true], []],
  "differs from a label, which covers all": [
    ["rrdrdd", false],
    ["b0", "b1", "b2", "b3"],
  ],
});
