import { admitUnreadVariables } from "../../../../../../src/platform/manager/stacks/variables/unread-variables.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

table(
  "a rollback by a client that has not read the variables",
  (stored: Record<string, string>) =>
    admitUnreadVariables(
      stateWith({ variables: [{ id: "shop", variables: [{ name: "A", value: "1" }] }] }),
      partOf({ isRollback: true }),
      completeObject("release", {
        id: "r",
        stack: "shop",
        rollbackTo: 3,
        origin: { inputs: { stored } },
      }),
    ),
  {
    "has no warning if the values are the stored ones": [{ A: "1" }, []],
    "warns of another value": [{ A: "2" }, having([/values of release 3 for A, but/])],
    "warns of added and removed variables": [{ B: "1" }, having([/for A, B, but/])],
  },
);
