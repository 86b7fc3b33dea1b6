import assert from "node:assert/strict";
import { counterpartOf } from "../../../src/platform/backups/model/counterpart.ts";

describe("the counterpart of a volume in a restore into another", () => {
  const rows: [source: string, target: string, companion: string, want?: string][] = [
    ["data", "data", "wal", "wal"],
    ["shop_data", "staging_data", "shop_wal", "staging_wal"],
    ["shop_db_data", "shop_test_db_data", "shop_wal", "shop_test_wal"],
    ["my-shop_data", "test_data", "my-shop_wal", "test_wal"],
    ["shop_data", "shop_old", "shop_wal"],
    ["shop_data", "staging_data", "shopping_wal"],
  ];
  for (const [source, target, companion, want] of rows) {
    it(`of ${companion}, from ${source} into ${target}`, () =>
      assert.equal(counterpartOf(companion, source, target), want));
  }
});
