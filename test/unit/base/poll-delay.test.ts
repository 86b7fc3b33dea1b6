import assert from "node:assert/strict";
import { pollDelayMs } from "../../../src/base/async/poll-delay.ts";

const cases = [
  { name: "makes up for the time of the work", nowMs: 7_020.5, periodMs: 2_000, want: 1_980 },
  { name: "does not repeat a timer that was early", nowMs: 6_999, periodMs: 1_000, want: 1_001 },
  { name: "pauses for half a second at least", nowMs: 7_499, periodMs: 1_000, want: 501 },
  { name: "leaves other periods alone", nowMs: 7_020, periodMs: 250, want: 250 },
];

describe("pollDelayMs", () => {
  for (const { name, nowMs, periodMs, want } of cases) {
    it(name, () => assert.equal(pollDelayMs({ monotonic: () => nowMs }, periodMs), want));
  }
});
