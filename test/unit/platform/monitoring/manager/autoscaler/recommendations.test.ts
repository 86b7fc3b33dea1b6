import {
  decideReplicas,
  type ScaleInput,
} from "../../../../../../src/platform/monitoring/manager/autoscaler/decide.ts";
import {
  demandsOf,
  type QueryResult,
} from "../../../../../../src/platform/monitoring/manager/autoscaler/demand.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const policy = { min: 1, max: 9, tolerance: 0, upAfterMs: 0, downAfterMs: 60_000 };
const at = (seconds: number, replicas: number) => ({ atMs: seconds * 1_000, replicas });
const needs = (replicas: number) => [{ replicas, isComplete: true, reason: "load" }];

table(
  "the decision for four replicas at second 100",
  (given: Partial<ScaleInput>) =>
    decideReplicas(
      partOf({
        policy,
        replicas: 4,
        demands: needs(2),
        history: [],
        lastChangeMs: 0,
        nowMs: 100_000,
        ...given,
      }),
    ),
  {
    "scales down after the delay, and forgets what is older": [
      { history: [at(30, 4), at(95, 2)] },
      having({ replicas: 2, history: [at(100, 2)] }),
    ],
    "waits anew after a pause of the leader": [
      { history: [at(30, 4), at(80, 2)] },
      having({ replicas: 4 }),
    ],
    "announces nothing if they fit": [{ demands: needs(4) }, having({ reason: "load" })],
    "does not wait without metrics": [{ demands: [] }, having({ replicas: 1 })],
  },
);

table(
  "the reason of a query's demand",
  (query: QueryResult | undefined) =>
    demandsOf(partOf({ query: { target: 1 } }), null, partOf({ query }), 0)[0]?.reason,
  {
    "has decimals for a small number": [{ atMs: 0, value: 1.234 }, /returns 1\.23 /],
    "has none for a large one": [{ atMs: 0, value: 12.34 }, /returns 12 /],
    "tells of a missing result": [undefined, /no recent result/],
  },
);
