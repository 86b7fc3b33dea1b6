import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { ResticAccess } from "../../../src/platform/backups/restic/access.ts";
import { completeSnapshots } from "../../../src/platform/backups/restic/listing.ts";
import type { Maintenance } from "../../../src/platform/backups/restic/maintenance.ts";
import {
  parseSnapshots,
  parseSnapshotsInBatches,
  type Snapshot,
} from "../../../src/platform/backups/restic/output.ts";
import type { Restic } from "../../../src/platform/backups/restic/restic.ts";
import {
  listSnapshots,
  SnapshotCache,
} from "../../../src/platform/backups/restic/snapshot-cache.ts";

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
        const found = stored.filter(({ id }) => !ids?.length || ids.includes(id));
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
      assert.deepEqual(await list(), { readable: next, unreadableIds: [] });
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

describe("a listing of snapshots", () => {
  // Each character is a snapshot. Restic's runs answer in turn: a list of the ids, then what could be read.
  const cases: [name: string, answers: string[], readable: string, unreadable: string][] = [
    ["is complete if each id was read", ["123", "123"], "123", ""],
    ["is complete for an empty repository", [""], "", ""],
    ["leaves out what was added after the ids were listed", ["12", "124"], "12", ""],
    ["reads again what a dropped connection has cut off", ["123", "1", "123", "23"], "123", ""],
    ["follows a backup that has replaced another", ["12", "34", "34", "34"], "34", ""],
    ["does not miss what was forgotten meanwhile", ["123", "13", "13"], "13", ""],
    ["names what was skipped twice", ["123", "13", "123", ""], "13", "2"],
    ["gives up after three reads", ["1", "", "2", "", "3", ""], "", "3"],
  ];
  for (const [name, answers, readable, unreadable] of cases) {
    it(name, async () => {
      const left = [...answers];
      const next = () => [...must(left.shift(), "another answer")];
      const restic = {
        maintenance: {
          snapshotIds: async () => next(),
          evictSnapshots: async () => {},
        } as unknown as Maintenance,
        snapshots: async () => next().flatMap((id) => range(Number(id), Number(id) + 1)),
      };
      const listing = await listSnapshots(restic, {} as ResticAccess, new AbortController());
      assert.deepEqual(
        [listing.readable.map(({ id }) => id).join(""), listing.unreadableIds.join(""), left],
        [readable, unreadable, []],
      );
      assert.equal(completeSnapshots(listing) === undefined, unreadable !== "");
    });
  }
});
