import type { Strain } from "../../../../../../src/gen/skep/Strain.ts";
import {
  evaluatePressure,
  mayReport,
  type PressureInputs,
} from "../../../../../../src/platform/monitoring/worker/metrics/evaluate-pressure.ts";
import { having, type Parts, partOf, table } from "../../../../../support/tables.ts";

const [minuteMs, hourMs] = [60_000, 3_600_000];
const strain = (kind: string, figure = 0, volume = "") => ({
  kind,
  figure,
  volume,
  message: "as before",
  stack: "",
});
const evaluate = ([facts, ...before]: [Parts<PressureInputs>, ...Strain[]]) =>
  evaluatePressure(
    partOf({ cores: 4, load: 0, longLoad: 0, disks: [], stackOf: () => "shop", ...facts }),
    before,
  );
const says = (message: RegExp) => having([{ message }]);
const stays = says(/as before/);
const loaded = (load: number) => ({ load, longLoad: load });

table("the overload of a host", evaluate, {
  "begins above twice its cores plus two": [[loaded(11)], says(/about 11 on 4 cores$/)],
  "does not begin at that mark": [[loaded(10)], []],
  "does not begin earlier with another strain": [[loaded(10), strain("disk-use")], []],
  "passes over a burst": [[{ load: 50 }], []],
  "names a single core": [[{ ...loaded(5), cores: 1 }], says(/on 1 core$/)],
  "keeps a figure that is near": [[loaded(12), strain("node-load", 11)], stays],
  "follows a rise": [[loaded(20), strain("node-load", 11)], says(/about 20/)],
  "follows a fall": [[loaded(6), strain("node-load", 11)], says(/about 6/)],
  "ends at half the mark": [[loaded(5), strain("node-load", 11)], []],
});

const used = (usedBytes: number) => ({
  disks: [{ folder: "/d", usedBytes, freeBytes: 1_000 - usedBytes }],
});

table("a nearly full disk", evaluate, {
  "begins at 90%": [[used(900)], says(/d is 90% full/)],
  "does not begin below": [[used(890)], []],
  "keeps its figure within one percent": [[used(905), strain("disk-use", 0.9)], stays],
  "lasts at 88%": [[used(880), strain("disk-use", 0.9)], says(/88% full/)],
  "ends below 87%": [[used(860), strain("disk-use", 0.9)], []],
});

const fullIn = (...timesMs: number[]) => ({
  disks: timesMs.map((freeBytes) => ({
    usedBytes: 0,
    freeBytes,
    forecast: { bytesPerMs: 1, volume: "db" },
  })),
});
const filling = (volume: string) => strain("disk-filling", 5 * hourMs, volume);

table("a filling disk", evaluate, {
  "is the one that is full first": [
    [fullIn(9 * hourMs, 4 * hourMs)],
    having([{ message: /in about 4 hours/, volume: "db", stack: "shop" }]),
  ],
  "has at least a minute": [
    [fullIn(5)],
    having([{ figure: minuteMs, message: /within a minute$/ }]),
  ],
  "keeps a time that is near": [[fullIn(4 * hourMs), filling("db")], stays],
  "follows one that is far off": [[fullIn(2 * hourMs), filling("db")], says(/2 hours/)],
  "follows another volume": [[fullIn(4 * hourMs), filling("logs")], says(/4 hours/)],
});

table(
  "whether a change to an overloaded node is reported",
  ([saved, ...kinds]: [number, ...string[]]) =>
    mayReport(
      [strain("node-load")],
      kinds.map((kind) => strain(kind, 1)),
      saved,
    ),
  {
    "a new strain without a budget": [[0, "node-load", "disk-use"], true],
    "a new figure within the budget": [[5, "node-load"], true],
    "a new figure with only the reserve left": [[4, "node-load"], false],
    "an end with the last of the reserve": [[1], true],
    "an end without a budget": [[0], false],
  },
);
