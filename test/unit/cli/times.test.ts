import assert from "node:assert/strict";
import {
  readLatestMs,
  streamRange,
  timeRange,
  timeSeconds,
  untilFilter,
} from "../../../src/cli/input/times.ts";
import { zonedTime } from "../../../src/client/text/local-time.ts";

describe("times as people type them", () => {
  const zone = process.env["TZ"];
  beforeEach(() => {
    process.env["TZ"] = "Europe/Berlin";
  });
  afterEach(() => {
    if (zone === undefined) delete process.env["TZ"];
    else process.env["TZ"] = zone;
  });
  // A Wednesday.
  const nowMs = Date.parse("2026-12-30T03:00+01:00");
  const at = (text: string) => Date.parse(`2026-${text}`) / 1000;

  const moments = {
    "12-30T02:00": [
      "02:00",
      "2am",
      "2 AM",
      "2:00:00",
      "today 2am",
      "wed 02:00",
      "1h",
      "-1h",
      "About an hour ago",
      "60 min ago",
      "01:00Z",
      "1am UTC",
      "02:00 CET",
      "06:30 +0530",
      "8pm America/New_York",
    ],
    "12-29T23:00": [
      "23:00",
      "11pm",
      "yesterday 23:00",
      "11pm yesterday",
      "Tuesday at 11pm",
      "2026-12-29 23:00",
      "Dec 29 23:00",
      "29 december 2026, 23:00",
      "4 hours ago",
      "2026-12-29T17:00:00-05:00",
      "Tue Dec 29 22:00:00 UTC 2026",
      "2026/12/29 23:00",
      "2026-12-29 22:00:00 +0000 UTC",
    ],
    "12-29T00:00": ["yesterday", "tue", "2026-12-29", "1d3h", "1 day 3 hours ago"],
    "12-29T12:00": ["noon", "12pm"],
    "12-30T00:00": ["midnight", "12am", "today", "wednesday", "yesterday 24:00"],
    "12-23T04:00": ["wed 4am", "last wednesday 4am"],
    "12-30T03:00": ["now", "0s"],
    "12-27T03:00": ["3d"],
    "12-30T03:00:00.250": [`${nowMs / 1000}.25`, "2026-12-30T02:00:00.250999999Z"],
    "03-29T03:30+02:00": ["2026-03-29 02:30"],
    "10-25T02:30+02:00": ["2026-10-25 02:30"],
  };
  for (const [want, texts] of Object.entries(moments)) {
    it(`reads ${texts.join("; ")}`, () => {
      for (const text of texts) assert.equal(timeSeconds("--at", text, nowMs), at(want), text);
    });
  }

  it("refuses what is no time", () => {
    const texts = [
      "",
      "soon",
      "25:00",
      "2:60",
      "13pm",
      "2026-02-30",
      "feb 30",
      "web 1",
      "foo 2030",
      "utc",
      "3x",
      "02:00 Mars/Base",
      "9".repeat(13),
      "99999999d",
      "mon tue",
      "1h".repeat(99),
    ];
    for (const text of texts) assert.throws(() => timeSeconds("--at", text, nowMs), /--at/, text);
  });

  const ranges = [
    ["23:00", "01:00", "12-29T23:00", "12-30T01:00"],
    ["02:00", "04:00", "12-30T02:00", "12-30T04:00"],
    ["yesterday 02:00", "04:00", "12-29T02:00", "12-29T04:00"],
    ["yesterday 01:00", "02:00", "12-29T01:00", "12-29T02:00"],
    ["02:00", "monday 04:00", "12-28T02:00", "12-28T04:00"],
    ["02:00", "yesterday 04:00", "12-29T02:00", "12-29T04:00"],
    ["mon", "fri", "12-28T00:00", "12-31T24:00"],
    ["3d", "02:00", "12-27T03:00", "12-30T02:00"],
    ["1h", "04:00", "12-30T02:00", "12-30T04:00"],
    ["yesterday", "yesterday", "12-29T00:00", "12-30T00:00"],
    ["2026-10-24 23:00", "04:00", "10-24T23:00+02:00", "10-25T04:00+01:00"],
  ] as const;
  for (const [since, until, from, to] of ranges) {
    it(`reads the range from ${since} to ${until}`, () => {
      assert.deepEqual(timeRange({ since, until }, nowMs), { since: at(from), until: at(to) });
    });
  }

  it("refuses a range that ends before it begins", () => {
    assert.throws(() => timeRange({ since: "1h", until: "2h" }, nowMs), /02:00:00 UTC\+01:00/);
  });

  it("counts days by the calendar when the clocks have changed", () => {
    const seconds = timeSeconds("--at", "yesterday 23:00", at("03-30T00:30") * 1000);
    assert.equal(seconds, at("03-29T23:00"));
  });

  it("keeps the meaning of a date for logs, events and backups", () => {
    assert.equal(streamRange({ since: "2026-12-29" }, nowMs).since, at("12-29T00:00Z"));
    assert.equal(readLatestMs("tuesday", nowMs), at("12-29T23:59:59") * 1000);
  });

  it("converts the filters that the daemon could not read", () => {
    assert.equal(untilFilter("until=3d", nowMs), `until=${at("12-27T03:00")}`);
    for (const same of ["until=24h", "until=2026-12-29", "until=2026-12-29T02:00:00", "label=3d"])
      assert.equal(untilFilter(same, nowMs), same);
  });

  it("takes back what it prints", () => {
    for (const name of ["Europe/Berlin", "America/St_Johns", "Asia/Kathmandu", "UTC"]) {
      process.env["TZ"] = name;
      for (const seconds of [at("10-25T00:30Z"), at("10-25T01:30Z")])
        assert.equal(timeSeconds("--at", zonedTime(seconds * 1000), nowMs), seconds);
    }
  });
});
