import assert from "node:assert/strict";
import { validateHeaderValue } from "node:http";
import { decodeWarnings, encodeWarnings } from "../../../src/api/wire/warning-header.ts";

describe("the warning header", () => {
  for (const texts of [[], ["one"], ['a "quoted" word', "back\\slash", 'and, "commas", too']]) {
    it(`keeps ${JSON.stringify(texts)}`, () => {
      assert.deepEqual(decodeWarnings(encodeWarnings(texts)), texts);
    });
  }
  it("contains only characters that are valid in headers", () => {
    const value = encodeWarnings(["büro\r\nX-Other: 1"]);
    validateHeaderValue("warning", value);
    assert.deepEqual(decodeWarnings(value), ["b?ro??X-Other: 1"]);
  });
});
