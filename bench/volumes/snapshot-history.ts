import { createHash, randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { dataTags, receiptTags } from "../../src/platform/backups/model/backup-series.ts";
import { encrypt } from "../../test/support/volumes/cheap-key.ts";

const minuteMs = 60_000;
const series = [
  ...["a", "b", "c"].map((volumeId) => ({ volumeId, count: 365 * 24, everyMs: 60 * minuteMs })),
  { volumeId: "shop_data", count: 48 * 12, everyMs: 5 * minuteMs },
];

/**
 * Adds a year of hourly backups of three volumes to a repository, and 48 hours of five-minute backups of "shop_data".
 * restic would take hours for them, so this writes the snapshot files itself. They all share an existing tree.
 */
export async function addHistory(
  repository: string,
  restic: (...args: string[]) => Promise<string>,
): Promise<void> {
  const master = JSON.parse(await restic("cat", "masterkey"));
  const key = Buffer.concat(
    [master.encrypt, master.mac.k, master.mac.r].map((part) => Buffer.from(part, "base64")),
  );
  const [{ tree, paths, hostname, time }] = JSON.parse(
    await restic("snapshots", "--json", "--tag=skep-volume"),
  );
  const receipt = { hostname: "h1", sizeBytes: 1e9, diskBytes: 1e9, companions: [] };
  for (const { volumeId, count, everyMs } of series) {
    for (let age = 1; age <= count; age += 1) {
      const [pair, timeMs] = [randomUUID(), Date.parse(time) - age * everyMs];
      const ofReceipt = [...receiptTags(volumeId, pair, receipt), "data=first", "bytes=1000000000"];
      for (const tags of [dataTags(volumeId, pair), ofReceipt]) {
        const snapshot = {
          time: new Date(timeMs),
          tree,
          paths,
          hostname,
          tags: [...tags, `order=${timeMs}`],
        };
        const file = encrypt(key, Buffer.from(JSON.stringify(snapshot)));
        writeFileSync(
          join(repository, "snapshots", createHash("sha256").update(file).digest("hex")),
          file,
        );
      }
    }
  }
}
