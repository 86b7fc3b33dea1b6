import { readVisits } from "../../../../../../src/platform/sites/worker/traffic/read-visits.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const counts = [
  { id: "other", requests: 1, errors: 0 },
  { id: "t", requests: 10, errors: 4 },
];
const waits = [
  { id: "other", dropped: 0 },
  { id: "t", dropped: 1 },
];

table(
  "the answers of a task",
  (samples: [client: string, request: string, taskId?: string][]) =>
    readVisits(
      samples.map(([client, request, taskId = "t"]) => partOf({ client, request, taskId })),
      partOf(counts),
      partOf(waits),
    ).map(({ answers }) => answers),
  {
    "are shared like the samples": [
      [
        ["a", ""],
        ["a", ""],
        ["b", ""],
      ],
      [4, 2],
    ],
    "count failures apart": [
      [
        ["a", ""],
        ["b", "GET /"],
      ],
      [6, 5],
    ],
    "count tasks apart": [
      [
        ["a", ""],
        ["a", "", "other"],
      ],
      [6, 1],
    ],
    "are none without a count": [[["a", "", "gone"]], []],
  },
);
