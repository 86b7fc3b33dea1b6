import assert from "node:assert/strict";
import { join } from "node:path";
import { beginCursor, hasCursor, LogCursor } from "../../src/runtime/logs/forward/log-cursor.ts";
import { tempFolder } from "../support/folders.ts";

describe("the cursor of a log that conmon has forwarded so far", () => {
  const folder = tempFolder("cursor");

  it("skips the earlier runs, and is not moved by a later start", () => {
    const log = join(folder, "container.log");
    assert.equal(hasCursor(log), false);
    beginCursor(log, 2_000);
    beginCursor(log, 4_000);
    const cursor = new LogCursor(log);
    const skipped = [1_000, 3_000].map((atMs) => {
      const entry = { atMs, nanos: 0, stream: "stdout", data: Buffer.from("a") } as const;
      const state = [cursor.wasForwarded(entry), cursor.wasFlushed(entry)];
      cursor.advance(entry);
      return state;
    });
    assert.deepEqual(skipped, [
      [true, true],
      [false, false],
    ]);
  });
});
