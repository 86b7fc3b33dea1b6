import type { Assignment } from "../../../../src/gen/skep/Assignment.ts";
import type { AssignmentChange } from "../../../../src/gen/skep/AssignmentChange.ts";
import type { AssignmentsMessage } from "../../../../src/gen/skep/AssignmentsMessage.ts";
import { splitAssignmentsMessage } from "../../../../src/manager/dispatcher/message-parts.ts";
import { aTask } from "../../../support/fakes/builders.ts";
import { having, type Parts, partOf, table } from "../../../support/tables.ts";

const mib = 2 ** 20;
const data = Buffer.alloc(mib);
const text = "x".repeat(mib);
const changeOf = (assignment: Parts<Assignment> | null) => partOf<AssignmentChange>({ assignment });
const secret = changeOf({ item: "secret", secret: { spec: { data } } });
const config = changeOf({ item: "config", config: { spec: { data } } });
const task = changeOf({ item: "task", task: aTask() });
const messageOf = (
  changes: AssignmentChange[],
  type: AssignmentsMessage["type"] = "COMPLETE_SET",
) => ({ type, appliesTo: "4", resultsIn: "5", changes, more: false });

table(
  "five changes go in parts of 4 MiB",
  (change: AssignmentChange) =>
    splitAssignmentsMessage(messageOf(Array(5).fill(change))).map(({ changes }) => changes.length),
  {
    "small tasks in one": [task, [5]],
    "tasks without a spec in one": [changeOf({ item: "task", task: aTask({ spec: null }) }), [5]],
    "empty changes in one": [changeOf(null), [5]],
    "removals in one": [{ ...secret, action: "ASSIGNMENT_REMOVE" }, [5]],
    "large secrets in two": [secret, [3, 2]],
    "tasks with a large variable in two": [
      changeOf({ item: "task", task: { spec: { container: { env: [text] } } } }),
      [3, 2],
    ],
  },
);

table(
  "a complete set",
  (changes: AssignmentChange[]) => splitAssignmentsMessage(messageOf(changes)),
  {
    "is sent even if it is empty": [[], [messageOf([])]],
    "becomes a chain that ends in its number": [
      Array(4).fill(config),
      having([
        { type: "COMPLETE_SET", appliesTo: "4", resultsIn: "5.1", more: true },
        { type: "INCREMENTAL", appliesTo: "5.1", resultsIn: "5", more: false },
      ]),
    ],
  },
);
