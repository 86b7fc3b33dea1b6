import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { silentLogger as log } from "../../../../../../src/base/log.ts";
import { DiskRows } from "../../../../../../src/platform/monitoring/manager/history/store/disk-rows.ts";
import { encodeKey } from "../../../../../../src/platform/monitoring/manager/history/store/row-source.ts";
import { tables } from "../../../../../../src/platform/monitoring/manager/history/store/tables.ts";
import { durableChanges } from "../../../../../support/disks/durable-changes.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";

const table = "journal";
const nowMs = tables[table].segmentMs;
const keys = [0, nowMs].map((timeMs) => encodeKey({ timeMs, id: "a" }));
/** On this disk, the table has room for less than two segments. */
const diskRoom = async () => ({ totalBytes: 1e5, freeBytes: 1e5 });

durableChanges("the expiry of the history", {
  "spares the newer rows, and is completed by the next round": {
    given: (folder) =>
      withRows(folder, (rows) =>
        rows.put(keys.map((key) => ({ table, key, value: Buffer.alloc(1000) }))),
      ),
    change: (folder, _, unobserved) =>
      withRows(folder, async (rows) => {
        await unobserved(() => rows.summaries());
        await rows.maintain(nowMs).catch(() => rows.maintain(nowMs));
        assert.deepEqual(segmentsIn(folder), [String(nowMs)]);
      }),
    read: (folder) =>
      withRows(folder, async (rows) => {
        await rows.maintain(nowMs);
        return [segmentsIn(folder), (await rows.get(table, keys)).map(({ key }) => key)];
      }),
    states: [[[String(nowMs)], keys.slice(1)]],
  },
});

function segmentsIn(folder: string): string[] {
  return readdirSync(join(folder, table));
}

async function withRows<T>(folder: string, use: (rows: DiskRows) => Promise<T>): Promise<T> {
  const rows = new DiskRows(folder, { clock: new FakeClock(), log, diskRoom, onLoss() {} });
  try {
    return await use(rows);
  } finally {
    await rows.close();
  }
}
