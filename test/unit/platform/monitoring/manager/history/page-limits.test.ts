import { firstPage } from "../../../../../../src/platform/monitoring/manager/history/store/row-source.ts";
import {
  encodeFrame,
  type FrameEntry,
  FrameReader,
  subjectsMax,
} from "../../../../../../src/platform/monitoring/manager/history/time-series/frame.ts";
import { matchesSeriesQuery } from "../../../../../../src/platform/monitoring/manager/history/time-series/query-time-series.ts";
import { SubjectSums } from "../../../../../../src/platform/monitoring/manager/history/time-series/subject-sums.ts";
import { table } from "../../../../../support/tables.ts";

const subject = (kind: "node" | "service", name: string) => ({
  kind,
  name,
  stack: "",
  services: [],
  nodes: [],
});
const entry = (kind: "node" | "service", name: string, weight: number) => ({
  subject: subject(kind, name),
  weight,
  measures: [],
  means: [],
});

table(
  "whether a full frame keeps a further subject",
  (last: FrameEntry) => {
    const others = Array.from({ length: subjectsMax }, () => entry("service", "other", 2));
    const names: string[] = [];
    new FrameReader(({ name }) => void names.push(name)).read(encodeFrame([...others, last]), 0);
    return names.includes(last.subject.name);
  },
  {
    "a node": [entry("node", "host1", 1), true],
    "a service that was measured more often": [entry("service", "web", 3), true],
    "one that was measured less often": [entry("service", "web", 1), false],
  },
);

table(
  "the keys between two others",
  (isNewestFirst: boolean) =>
    firstPage("314520", { after: "1", before: "5", isNewestFirst }).join(""),
  {
    "are sorted": [false, "234"],
    "may begin with the newest": [true, "432"],
  },
);

table(
  "whether a subject is on the page after service b",
  (name: string) => matchesSeriesQuery(subject("service", name), { after: "service b " }),
  {
    "an earlier one": ["a", false],
    "the same": ["b", false],
    "a later one": ["c", true],
  },
);

table(
  "two readings in one step",
  (measure: string) => {
    const sums = new SubjectSums(subject("service", "web"), 1, () => true);
    for (const value of [2, 4]) sums.add(measure, 0, value, value, 1);
    return sums.entry().means;
  },
  {
    "are added if they count events": ["memoryKills", [6]],
    "are averaged otherwise": ["memory", [3]],
  },
);

table(
  "the mean and the peak in a frame",
  (given: Partial<FrameEntry>) => {
    const figures: number[] = [];
    const frame = encodeFrame([
      { ...entry("node", "host1", 1), measures: ["cpu"], means: [2], ...given },
    ]);
    new FrameReader(() => ({
      add: (_measure, _step, mean, peak) => void figures.push(mean, peak),
    })).read(frame, 0);
    return figures;
  },
  {
    "are the same for one reading": [{}, [2, 2]],
    "are both kept for a step": [{ peaks: [5] }, [2, 5]],
  },
);
