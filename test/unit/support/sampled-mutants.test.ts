import assert from "node:assert/strict";
import { mutationsOf } from "../../mutation/sampled/population.ts";
import { withProbes } from "../../mutation/sampled/probed-copy.ts";
import type { Result } from "../../mutation/sampled/tester.ts";
import { addSample, noUsage, type Sample, verdictOf } from "../../mutation/sampled/usage.ts";
import { findCatcher } from "../../mutation/sampled/verdict.ts";
import { having, table } from "../../support/tables.ts";

describe("sampled mutants", () => {
  for (const [given, want] of [
    [
      "if (a() && !b) c();",
      "if ($probe($probe(a(), 1, -1, -1, -1) && $probe(!b, 1, -1, 1, -1), 1, 1, -1, -1)) c();",
    ],
    ['a || "none";', '$probe(a, -1, 1, -1, -1) || "none";'],
    [
      "class A { async a() { b ? c : d; } }",
      "class A { async a() { $probe(b, 1, 1, -1, -1) ? c : d; } }",
    ],
    ["await a(await b());", "await $probe(a(await b()), -1, -1, -1, 1);"],
  ] as const) {
    it(`change ${given}`, async () => {
      const mutants = (await mutationsOf("a.ts", given)).map((mutation) => ({
        ...mutation,
        id: 1,
      }));
      assert.equal(withProbes(given, mutants), want);
    });
  }

  const [fails, late] = [{ failure: "no" }, { isLate: true }];
  const starved = { ...fails, wasStarved: true };
  const rows: [string, Partial<Result>[], string | undefined][] = [
    ["are caught by a test that fails only with them", [fails, {}, fails], "file"],
    ["survive one that always fails", Array(6).fill(fails), undefined],
    ["survive one that fails by chance", [fails], undefined],
    ["survive one that a busy machine delays", [late, {}, late], undefined],
    [
      "survive two different tests that fail by chance",
      [fails, {}, { failure: "other" }],
      undefined,
    ],
    ["survive one that fails twice on a busy machine", [starved, {}, starved], undefined],
    [
      "are caught on a busy machine by one that keeps failing",
      [starved, {}, starved, {}, starved, {}, starved],
      "file",
    ],
    ["are caught by one whose failure spoils its process", [fails, fails, {}, fails], "file"],
  ];
  for (const [name, results, want] of rows) {
    it(name, async () => {
      const tester = { run: async () => ({ reaches: [], ...results.shift() }), stop() {} };
      assert.equal(await findCatcher([{ file: "file", mutant: 1, ms: 1 }], tester), want);
    });
  }
});

table(
  "a run of tests with a limit of ten seconds",
  ({ seconds, ...eachSecond }: Partial<Sample> & { seconds: number }) => {
    const { cpuMs = 0, memoryBytes = 0, isBusy = false } = eachSecond;
    const start = { cpuMs: 0, memoryBytes: 0, isBusy };
    let usage = noUsage;
    for (let second = 0; second < seconds; second += 1)
      usage = addSample(usage, start, { cpuMs, memoryBytes, isBusy }, 1_000);
    return verdictOf(usage, 10_000);
  },
  {
    "goes on within the limit": [{ seconds: 10 }, undefined],
    "fails if it sleeps for longer": [{ seconds: 11 }, having({ failure: /hang/ })],
    "fails if it computes for longer": [
      { seconds: 101, cpuMs: 100, isBusy: true },
      having({ failure: /hang/ }),
    ],
    "goes on while it waits for a processor": [
      { seconds: 100, cpuMs: 50, isBusy: true },
      undefined,
    ],
    "proves nothing if it never gets one": [{ seconds: 201, isBusy: true }, { isLate: true }],
    "fails if it fills the memory": [
      { seconds: 3, memoryBytes: 2 ** 30 },
      having({ failure: /memory/ }),
    ],
  },
);
