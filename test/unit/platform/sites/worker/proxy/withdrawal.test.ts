import assert from "node:assert/strict";
import { isWithdrawal } from "../../../../../../src/platform/sites/worker/proxy/plans/withdrawal.ts";

/** Each letter is a task. One in upper case does not serve, and "x" has no route. */
function endpointsOf(letters: string) {
  return new Map(
    [...letters].map((letter) => {
      const id = letter.toLowerCase();
      return [id, { serving: letter === id, routed: id === "x" ? null : { ports: [80] } }];
    }),
  );
}

describe("a change that the proxy makes before the networks", () => {
  for (const [name, before, after, want] of [
    ["a task whose host is silent", "abc", "abC", true],
    ["a task that is gone", "abc", "ab", true],
    ["the same while another one starts", "abc", "abCD", true],
    ["not a task that replaces another", "aB", "Ab", false],
    ["not a task without a route", "ax", "aX", false],
    ["not the same tasks", "ab", "ab", false],
  ] as const) {
    it(`is ${name}`, () =>
      assert.equal(isWithdrawal(endpointsOf(before), endpointsOf(after)), want));
  }
});
