import type { Service } from "../../../../src/gen/skep/Service.ts";
import type { Entry } from "../../../../src/model/journal/entry.ts";
import {
  entryOf,
  entryRow,
  eventOf,
  mayMatch,
} from "../../../../src/platform/manager/health/journal/rows.ts";
import { writeEntries } from "../../../../src/platform/manager/health/journal/service-entries.ts";
import { aService } from "../../../support/fakes/builders.ts";
import { partOf, table } from "../../../support/tables.ts";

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
  ([service, before]: Service[]) => writeEntries(service, before, 0).map(({ fact }) => fact.type),
  {
    "tells of autoscaling": [[scaledUp, aService()], ["autoscale"]],
    "does not repeat the scaling": [[scaledUp, scaledUp], []],
    "tells of a failed update": [[paused, aService()], ["update-failed"]],
    "does not repeat the failure": [[paused, paused], []],
  },
);
