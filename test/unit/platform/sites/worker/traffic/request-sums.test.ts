import {
  readCounts,
  readRows,
  type StatisticsRow,
} from "../../../../../../src/platform/sites/worker/traffic/read-counts.ts";
import { readWaits } from "../../../../../../src/platform/sites/worker/traffic/read-waits.ts";
import type { SampledRequest } from "../../../../../../src/platform/sites/worker/traffic/requests/read-requests.ts";
import { RecentRequests } from "../../../../../../src/platform/sites/worker/traffic/requests/recent-requests.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const row = (taskId: string | undefined, responses: number, latencyMs: number) =>
  partOf<StatisticsRow>({
    serviceId: "web",
    taskId,
    responses,
    latencyMs,
    errors: 0,
    broken: 0,
    truncated: 0,
  });

table("the counts of a proxy", readCounts, {
  "have the backend's requests and the servers' latency": [
    [row(undefined, 3, 900), row("a", 2, 10)],
    having({ services: [{ requests: 3, latencyMs: 10 }], tasks: [{ id: "a", requests: 2 }] }),
  ],
  "leave out what is idle": [[row(undefined, 0, 0), row("a", 0, 0)], { services: [], tasks: [] }],
});

table(
  "a line of HAProxy's statistics",
  (line: string) => readRows(line, (name) => (name === "b1" ? "web" : undefined)),
  {
    "names the task of a server": ["b1,a:80", having([{ taskId: "a" }])],
    "names none for a backend": ["b1,BACKEND", having([{ taskId: undefined }])],
    "is left out without a service": ["other,BACKEND", []],
  },
);

table(
  "the requests that waited and are gone",
  (taskId: string | undefined) =>
    readWaits(
      [{ ...row(taskId, 0, 0), name: "b1", sent: 0, open: 0, clientAborts: 0 }],
      new Map([["b1", 2]]),
    ).waits,
  {
    "were dropped by a task that answers nothing": [
      "a",
      [{ id: "a", waiting: 0, abandoned: 0, dropped: 2 }],
    ],
    "do not count for the backend": [undefined, []],
  },
);

describe("a sampled request that stands for three", () => {
  for (const { name, given, want } of [
    {
      name: "adds its latency three times",
      given: { outcome: "served", latencyMs: 10 },
      want: { errors: 0, timed: 3, sumMs: 30 },
    },
    {
      name: "adds three errors without a latency",
      given: { outcome: "errors" },
      want: { errors: 3, timed: 0, sumMs: 0 },
    },
  ] as const)
    it(name, async () => {
      const request = partOf<SampledRequest>({
        client: "192.0.2.1",
        path: "GET /",
        weight: 3,
        ...given,
      });
      const top = await new RecentRequests(new FakeClock(), { add() {} }).top([], { seconds: 60 }, [
        request,
      ]);
      having({ paths: [want] })(() => top);
    });
});
