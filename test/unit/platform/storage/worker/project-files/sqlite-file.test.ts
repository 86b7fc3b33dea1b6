import assert from "node:assert/strict";
import { isSqlite } from "../../../../../../src/platform/storage/worker/project-files/sqlite-file.ts";

describe("a mounted file", () => {
  for (const [path, start, hasLog, want] of [
    ["/app/store", "SQLite format 3\0", false, true],
    ["/app/db.sqlite3", "", false, true],
    ["/app/Kuma.DB", "", false, true],
    ["/app/encrypted.db", "noise", true, true],
    ["/zones/example.db", "$TTL 300", false, false],
    ["/acme.json", "", false, false],
  ] as const) {
    it(`is ${want ? "a" : "no"} database of SQLite at ${path}`, () => {
      assert.equal(isSqlite({ path, start, hasLog }), want);
    });
  }
});
