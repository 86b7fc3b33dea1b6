import assert from "node:assert/strict";
import type { ResticAccess } from "../../../src/base/restic/access.ts";
import type { Maintenance } from "../../../src/base/restic/maintenance.ts";
import {
  parseSnapshots,
  parseSnapshotsInBatches,
  type Snapshot,
} from "../../../src/base/restic/output.ts";
import type { Restic } from "../../../src/base/restic/restic.ts";
import { SnapshotCache } from "../../../src/base/restic/snapshot-cache.ts";

const range = (from: number, to: number): Snapshot[] =>
  Array.from({ length: to - from }, (_, at) => ({
    id: `${from + at}`,
    timeMs: from + at,
    host: "",
    tags: [],
    paths: [],
  }));

describe("a long list of snapshots", () => {
  const cases: [name: string, next: Snapshot[], wantRead: number][] = [
    ["is not read again while it is the same", range(1, 3000), 0],
    ["loses removed snapshots", range(9, 3000), 0],
    ["gains new snapshots in the order of their times", range(0, 3001), 2],
    ["is read whole after many additions", range(1, 4001), 4000],
    ["is replaced with the repository", range(5000, 5003), 3],
  ];
  for (const [name, next, wantRead] of cases) {
    it(name, async () => {
      let [stored, read] = [range(1, 3000), 0];
      const maintenance: Pick<Maintenance, "snapshotIds"> = {
        snapshotIds: async () => stored.map(({ id }) => id),
      };
      const snapshots: Restic["snapshots"] = async (_access, _tags, _call, ids) => {
        const found = stored.filter(({ id }) => ids?.includes(id) ?? true);
        read += found.length;
        return found;
      };
      const cache = new SnapshotCache();
      const list = () =>
        cache.list(
          { snapshots, maintenance: maintenance as Maintenance },
          {} as ResticAccess,
          new AbortController(),
        );
      await list();
      [stored, read] = [next, 0];
      assert.deepEqual(await list(), next);
      assert.equal(read, wantRead);
    });
  }

  it("is parsed in batches, whatever its tags contain", async () => {
    const tags = ['é},{"time":'.repeat(50)];
    const json = JSON.stringify(
      range(0, 2000).map(({ id, timeMs }) => ({ time: new Date(9999 - timeMs), id, tags })),
    );
    assert.deepEqual(await parseSnapshotsInBatches(Buffer.from(json)), parseSnapshots(json));
  });
});
