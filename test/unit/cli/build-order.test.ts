import assert from "node:assert/strict";
import { baseNames, inRounds } from "../../../src/project/plan/build-order.ts";

describe("the order of builds", () => {
  const dockerfiles = {
    "# FROM no\r\nfrom --platform=linux/amd64 \\\r\n base:1 as first\r\nFROM first": ["base:1"],
    'ARG GIVEN=no\nARG BASE="$GIVEN:2"\nFROM $BASE': ["given:2"],
    "FROM a\nCOPY --from=b / /\nRUN --mount=from=c,target=/c true": ["a", "b", "c"],
  };
  for (const [given, want] of Object.entries(dockerfiles))
    it(`depends on ${want}`, () => assert.deepEqual(baseNames(given, { GIVEN: "given" }), want));

  it("has bases first, and ends despite circles", () => {
    const bases = { app: ["base"], base: ["base"], other: [], a: ["b"], b: ["a"] };
    assert.deepEqual(inRounds(new Map(Object.entries(bases))), [
      ["base", "other"],
      ["app"],
      ["a", "b"],
    ]);
  });
});
