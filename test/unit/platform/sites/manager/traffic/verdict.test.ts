import assert from "node:assert/strict";
import {
  compareErrorRates,
  type Evidence,
  type Second,
} from "../../../../../../src/platform/sites/manager/traffic/verdict.ts";

/** The seconds from `from` until before `to`, each with the same counts. */
function span(from: number, to: number, requests: number, errors = 0): Second[] {
  return Array.from({ length: to - from }, (_, index) => ({ at: from + index, requests, errors }));
}

interface Row extends Partial<Omit<Evidence, "fresh">> {
  readonly fresh: readonly Second[][];
  /** The numbers of the new tasks that fail, or what the verdict is without failures. */
  readonly want: readonly number[] | "suspect" | "fine";
}

const healthy = [span(0, 90, 20), span(0, 90, 20)];
const stopped = [span(0, 60, 20)];
const rows: Record<string, Row> = {
  "fails a task that answers only errors": { fresh: [span(60, 68, 20, 20)], want: [0] },
  "fails a tenth of errors": { fresh: [span(60, 80, 20, 2)], want: [0] },
  "accepts one error in a hundred": { fresh: [span(60, 80, 1_000, 10)], want: "fine" },
  "doubts the first errors": { fresh: [span(60, 62, 20, 20)], want: "suspect" },
  "forgives a warm-up": {
    fresh: [[...span(60, 65, 500, 500), ...span(65, 68, 500)]],
    want: "fine",
  },
  "forgives each task its own warm-up": {
    fresh: [60, 65, 70].map((at) => [...span(at, at + 4, 50, 50), ...span(at + 4, 80, 50)]),
    want: "fine",
  },
  "forgives a burst": {
    fresh: [[...span(60, 70, 50), ...span(70, 72, 500, 500), ...span(72, 80, 50)]],
    want: "fine",
  },
  "proves nothing by a few requests": { fresh: [span(60, 72, 1, 1)], want: "suspect" },
  "says nothing without requests": { fresh: [[]], want: "fine" },
  "says nothing without old answers": { fresh: [span(60, 90, 20, 20)], old: [], want: "fine" },
  "fails only the one bad task of many": {
    fresh: [span(60, 70, 20), span(60, 70, 20, 20), span(60, 70, 20)],
    want: [1],
  },
  "adds up tasks that have few requests each": {
    fresh: [span(60, 72, 1, 1), span(60, 72, 1, 1), span(60, 72, 1, 1)],
    want: [0, 1, 2],
  },
  "does not blame an outage that hits both": {
    fresh: [span(60, 90, 20, 20)],
    old: [[...span(0, 61, 20), ...span(61, 90, 20, 20)]],
    want: "fine",
  },
  "accepts the errors that the old tasks have too": {
    fresh: [span(60, 90, 100, 25)],
    old: [span(0, 90, 100, 20)],
    want: "fine",
  },
  "fails what is far worse than a bad old version": {
    fresh: [span(60, 90, 100, 60)],
    old: [span(0, 90, 100, 20)],
    want: [0],
  },
  "accepts a client with errors that has moved from one old task to a new one": {
    fresh: [span(60, 90, 20, 8)],
    old: [span(0, 60, 20, 8), ...healthy, ...healthy],
    want: "fine",
  },
  "accepts that also if the other new tasks have only just begun": {
    fresh: [span(60, 90, 20, 5), span(83, 90, 20), span(83, 90, 20), span(83, 90, 20)],
    old: [span(0, 60, 20, 5), ...healthy, ...healthy],
    want: "fine",
  },
  "compares with a stopped old task": {
    fresh: [span(65, 75, 20, 20)],
    old: stopped,
    countsAfterOld: true,
    want: [0],
  },
  "does not blame an outage that began before the old task stopped": {
    fresh: [span(65, 95, 20, 20)],
    old: [[...span(0, 59, 20), ...span(59, 60, 20, 5)]],
    countsAfterOld: true,
    want: "suspect",
  },
  "does not count what no old task could answer": {
    fresh: [span(65, 75, 20, 20)],
    old: stopped,
    want: "suspect",
  },
  "uses the counts of a former leader": {
    fresh: [span(65, 75, 20, 20)],
    old: [],
    before: { requests: 500, errors: 1 },
    countsAfterOld: true,
    want: [0],
  },
};

function evaluate({ fresh, ...rest }: Omit<Row, "want">) {
  return compareErrorRates({
    old: healthy,
    before: { requests: 0, errors: 0 },
    countsAfterOld: false,
    ...rest,
    fresh: new Map(fresh.map((seconds, index) => [String(index), seconds])),
  });
}

describe("the verdict on traffic", () => {
  for (const [name, row] of Object.entries(rows)) {
    it(name, () => {
      const { failures, isElevated } = evaluate(row);
      const withoutFailures = isElevated ? "suspect" : "fine";
      assert.deepEqual(
        failures.size > 0 ? [...failures.keys()].map(Number) : withoutFailures,
        row.want,
      );
    });
  }

  it("names both shares", () => {
    const { failures } = evaluate({ fresh: [span(60, 70, 20, 15)], old: [span(0, 90, 200, 1)] });
    assert.equal(failures.get("0"), "5xx for 75% of 200 requests, old tasks for 0.5%");
  });
});
