import assert from "node:assert/strict";
import { readLifetimeMs } from "../../../src/api/syntax/lifetime.ts";
import { inGoUnits, readDurationNanos, readGoDurationNanos } from "../../../src/base/duration.ts";
import { withSkepLabels } from "../../../src/project/values/skep-labels.ts";
import { parseDuration } from "../../../src/project/values/values.ts";
import { untilFilterMs } from "../../../src/rest/http/until-filter.ts";

describe("durations", () => {
  for (const [text, hours, sent] of [
    ["90m", 1.5, "90m"],
    [".5d", 12, "12h0m0s"],
    ["90d", 2160, "2160h0m0s"],
    ["2w", 336, "336h0m0s"],
    ["1w1d30m", 192.5, "192h30m0s"],
  ] as const)
    it(`read ${text} alike everywhere, and reach daemons as ${sent}`, () => {
      const ms = hours * 3_600_000;
      assert.equal(parseDuration("--cert-expiry", text), ms * 1e6);
      assert.equal(readLifetimeMs(text), ms);
      assert.equal(untilFilterMs(new Map([["until", [text]]]), 0), -ms);
      assert.deepEqual(withSkepLabels({}, { jobTimeout: text }), { "skep.job-timeout": sent });
      assert.equal(readGoDurationNanos(sent), ms * 1e6);
    });

  it("have no days in labels, which older daemons would ignore", () => {
    assert.equal(readGoDurationNanos("2d"), undefined);
  });

  it("are not other texts", () => {
    for (const text of ["", "d", "2", "-2w", "2 w", "2W", "2wd", "never"]) {
      assert.equal(readDurationNanos(text), undefined);
      assert.equal(inGoUnits(text), text);
    }
  });

  it("do not make until=0 prune everything", () => {
    assert.equal(untilFilterMs(new Map([["until", ["0"]]]), 5000), 0);
  });
});
