import assert from "node:assert/strict";
import type { MetricName, SubjectKind } from "../../../../src/api/syntax/metric-definitions.ts";
import type { TimeSeriesJson } from "../../../../src/api/wire/metrics.ts";
import { findAnomalies } from "../../../../src/rest/timeline/anomalies.ts";

const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);
const mb = (...values: number[]) => values.map((value) => value * 1e6);
const busyByDay = times(7, [0.1, 0.1, 0.2, 2, 2, 0.2]).flat();

interface Case {
  readonly of: readonly [SubjectKind, MetricName];
  readonly week?: TimeSeriesJson;
  readonly means: TimeSeriesJson;
  readonly peaks?: TimeSeriesJson;
  /** From, To, Usual and Extreme. A step's time is its position. */
  readonly found: readonly (readonly (number | null)[])[];
}

const [cpu, memory] = [
  ["service", "cpu"],
  ["service", "memory"],
] as const;
const cases: Record<string, Case> = {
  "small figures that multiply": { of: cpu, means: [0.001, 0.05, 0.1, 0.1, 0.1], found: [] },
  "the busy hours of every day": {
    of: cpu,
    week: busyByDay,
    means: [0.1, 2, 2.5, 2, 2],
    found: [],
  },
  "a peak that the mean hides": {
    of: cpu,
    week: times(9, 0.1),
    means: [0.1, 0.2, 0.1],
    peaks: [0.1, 3, 0.1],
    found: [[1, 2, 0.1, 3]],
  },
  "an incident that fills the range": {
    of: cpu,
    week: times(9, 0.1),
    means: times(9, 2),
    found: [[0, null, 0.1, 2]],
  },
  "an early rise of a new service": {
    of: ["service", "p95"],
    means: [null, 5, ...times(50, 900), null],
    found: [[2, null, 5, 900]],
  },
  "a new service that is busy from its start": {
    of: cpu,
    means: [null, 2, 2, ...times(5, null)],
    found: [[1, 3, null, 2]],
  },
  "a leak, from where it began": {
    of: memory,
    week: times(9, 100e6),
    means: mb(100, 100, 120, 140, 160, 180, 200, 100),
    found: [[2, 7, 100e6, 200e6]],
  },
  "a leak that has taken the week": {
    of: memory,
    week: mb(100, 200, 300, 400, 500),
    means: mb(510, 510, 511),
    found: [[0, null, 200e6, 511e6]],
  },
  "a disk that is always nearly full": {
    of: ["node", "disk"],
    week: times(9, 0.93),
    means: times(4, 0.93),
    found: [[0, null, null, 0.93]],
  },
  "kills, however usual": {
    of: ["service", "memoryKills"],
    week: times(9, 50),
    means: [0, 5, 0, 7, 0],
    found: [[1, 4, 0, 12]],
  },
  "a volume that was emptied": {
    of: ["volume", "size"],
    week: times(9, 900e6),
    means: mb(900, 1, 1, 1),
    found: [[1, null, 900e6, 1e6]],
  },
  "a volume that is still large after a gap": {
    of: ["volume", "size"],
    means: [1e6, 200e6, ...times(9, null), 210e6],
    found: [[1, null, 1e6, 210e6]],
  },
  "a gap, which is no fall": {
    of: ["service", "requests"],
    week: times(9, 50),
    means: [50, ...times(5, null), 50],
    found: [],
  },
  "a figure that comes and goes": {
    of: cpu,
    means: times(6, [0, 0, 0, 0, 1]).flat(),
    found: [[4, null, 0, 1]],
  },
};

describe("the unusual figures of a timeline", () => {
  const ofService = (tasks: TimeSeriesJson, bytes: TimeSeriesJson) => {
    const Curves = { tasks: { Mean: tasks, Peak: tasks }, memory: { Mean: bytes, Peak: bytes } };
    const names = { Name: "x", Stack: "", Services: [], Nodes: [] };
    return findAnomalies({ Kind: "service", ...names, Curves }, [...bytes.keys()]);
  };

  it("takes the start of a service for no rise", () => {
    assert.deepEqual(ofService([0, 0, 0.5, 1, 1, 1, 1], mb(0, 0, 10, 80, 200, 200, 210)), []);
  });

  it("takes the disk of a node without tasks for no rise", () => {
    const series = (value: number) => ({ Mean: times(9, value), Peak: times(9, value) });
    const Curves = { tasks: series(0), disk: series(0.6), hostMemory: series(0.5) };
    const subject = { Name: "new", Stack: "", Services: [], Nodes: [], Curves };
    assert.deepEqual(findAnomalies({ Kind: "node", ...subject }, [...times(9, 0).keys()]), []);
  });

  it("does not call a rise over when only the measurements have ended", () => {
    const [rise] = ofService(times(9, 1), [...mb(10, 10, 10, 300), ...times(5, null)]);
    assert.deepEqual([rise?.To, rise?.IsCutOff], [4, true]);
  });

  for (const [name, { of, week = [], means, peaks = means, found }] of Object.entries(cases)) {
    it(`judges ${name}`, () => {
      const [Kind, measure] = of;
      const Curves = { [measure]: { Mean: means, Peak: peaks } };
      const subject = { Kind, Name: "x", Stack: "", Services: [], Nodes: [], Curves };
      const unusual = findAnomalies(subject, [...means.keys()], {
        [measure]: { Mean: week, Peak: week },
      });
      assert.deepEqual(
        unusual.map(({ From, To, Usual, Extreme }) => [From, To, Usual, Extreme]),
        found,
      );
    });
  }
});
