import assert from "node:assert/strict";
import * as fc from "fast-check";
import { compareNames } from "../../../src/base/lists.ts";

describe("the order of names", () => {
  it("is that of a numeric collator", async () => {
    const { compare } = new Intl.Collator("en", { numeric: true });
    const unit = fc.constantFrom(..."abzABZ0129_-.");
    const name = fc.string({ unit, maxLength: 6 });
    await fc.assert(
      fc.property(name, name, name, (start, ...ends) => {
        const [a = "", b = ""] = ends.map((end) => start + end);
        // The collator does not tell "01" from "1".
        fc.pre(!/(^|\D)0\d/.test(`${a} ${b}`));
        assert.equal(Math.sign(compareNames(a, b)), compare(a, b));
      }),
      { numRuns: 3000 },
    );
  });
});
