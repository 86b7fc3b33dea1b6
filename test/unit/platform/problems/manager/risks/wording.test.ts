import { fewNames } from "../../../../../../src/base/lists.ts";
import {
  composeFileReminder,
  nodeCliRef,
} from "../../../../../../src/platform/problems/manager/risks/remedy-text.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "the word for a node in a command",
  (hostname: string) =>
    nodeCliRef(stateWith({ node: [aHost(1, { hostname })] }), aHost(1, { hostname })),
  {
    "is its hostname": ["web-1.test", "web-1.test"],
    "is its id if a shell would split that": ["web 1", "node1"],
  },
);

table("a list of names", (letters: string) => fewNames([...letters]), {
  "has up to three": ["abc", "a, b, c"],
  "counts the others": ["abcde", "a, b, c and 2 more"],
});

table(
  "the reminder of the compose file",
  (isReleased: boolean) => composeFileReminder(aService({ isReleased })),
  {
    "is given for a deployed service": [true, /in its compose file/],
    "is left out for others": [false, ""],
  },
);
