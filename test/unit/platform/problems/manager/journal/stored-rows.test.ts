import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import {
  entryOf,
  entryRow,
  eventOf,
  mayMatch,
} from "../../../../../../src/platform/problems/manager/journal/rows.ts";
import { serviceWriteEntries } from "../../../../../../src/platform/problems/manager/journal/service-entries.ts";
import type { Entry } from "../../../../../../src/platform/problems/model/entry.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { type Parts, partOf, table } from "../../../../../support/tables.ts";

const request = (isAccess: boolean) =>
  partOf<Entry>({ id: "e", stack: "shop", fact: { type: "request", isAccess } });

table(
  "a damaged row",
  (text: string) => {
    const row = { id: "e 0,0", timeMs: 1, value: Buffer.from(text) };
    return entryOf(row) ?? eventOf(row);
  },
  {
    "is skipped if it is no JSON": ["{", undefined],
    "is skipped if it lacks its content": ["{}", undefined],
  },
);

table(
  "a search by the key of a row",
  (stack: string) =>
    mayMatch(partOf<Parameters<typeof mayMatch>[0]>({ stack }))(entryRow(request(false)).id),
  {
    "finds its stack": ["shop", true],
    "skips another stack": ["blog", false],
  },
);

table("the row of a request", (isAccess: boolean) => entryRow(request(isAccess)).weight, {
  "is routine for an access": [true, "routine"],
  "is notable for a change": [false, "notable"],
});

const scaledUp = aService({ autoscale: { changes: [{ from: 1, to: 2 }] } });
const paused = aService({ updateStatus: { state: "UPDATE_PAUSED", reason: { taskId: "t" } } });

table(
  "the entry for a write of a service",
  ([service, before]: Service[]) =>
    serviceWriteEntries(service, before, 0).map(({ fact }) => fact.type),
  {
    "tells of autoscaling": [[scaledUp, aService()], ["autoscale"]],
    "does not repeat the scaling": [[scaledUp, scaledUp], []],
    "tells of a failed update": [[paused, aService()], ["update-failed"]],
    "does not repeat the failure": [[paused, paused], []],
  },
);

type Sketch = Parts<Entry["fact"]>;
const rowOf = (fact: Sketch, node = "host1") => entryRow(partOf({ fact, node }));

table("the row of an entry", (fact: Sketch) => rowOf(fact).weight, {
  "is always kept for the start of a release": [{ type: "release-begun" }, "always"],
  "is always kept for its end": [{ type: "release-ended" }, "always"],
  "is routine for a run": [{ type: "run" }, "routine"],
});

table(
  "a search for one service",
  (services: string[]) =>
    mayMatch(partOf({ service: "web" }))(entryRow({ ...request(false), services }).id),
  {
    "reads its rows": [["web"], true],
    "skips those of another": [["db"], false],
    "reads those of several": [["db", "web"], true],
  },
);

const failure = (cause: string) => ({ type: "failure", cause }) as const;
const run = (error?: string) => ({ type: "run", error }) as const;
const problem = { type: "problem", problemId: "a" } as const;

table(
  "the rows of two nodes",
  ([a, b]: [Sketch, Sketch]) => rowOf(a).topic === rowOf(b, "host2").topic,
  {
    "share a topic for any failures": [[failure("a"), failure("b")], true],
    "share it for any failed runs": [[run("a"), run("b")], true],
    "share it for good runs": [[run(), run()], true],
    "differ for a good and a failed run": [[run(), run("a")], false],
    "share it for one problem": [[problem, problem], true],
    "differ for two problems": [[problem, { ...problem, problemId: "b" }], false],
    "differ for a problem and its end": [[problem, { ...problem, lastedMs: 1 }], false],
    "share it for the same request": [[{ type: "request" }, { type: "request" }], true],
    "differ for their elections": [[{ type: "election" }, { type: "election" }], false],
    "differ for failed transfers": [
      [
        { type: "transfer", error: "a" },
        { type: "transfer", error: "a" },
      ],
      false,
    ],
  },
);
