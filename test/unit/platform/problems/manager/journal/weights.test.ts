import { eventRow } from "../../../../../../src/platform/problems/manager/journal/rows.ts";
import { partOf, table } from "../../../../../support/tables.ts";

table(
  "the weight of an event",
  ([action, more]: [string, object?]) =>
    eventRow(partOf({ id: "a", action, attributes: { name: "a", ...more } }), "key").weight,
  {
    "that creates": [["create"], "notable"],
    "that changes something": [["update", { image: "b" }], "notable"],
    "that says little": [["update"], "routine"],
    "of a failure": [["fail"], "routine"],
    "of the autoscaler": [["update", { "autoscale.reason": "cpu" }], "routine"],
  },
);
