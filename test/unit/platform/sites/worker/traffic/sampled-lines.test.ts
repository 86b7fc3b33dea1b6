import { parseSamples } from "../../../../../../src/platform/sites/worker/proxy/plans/samples.ts";
import {
  readEnded,
  readWaiting,
} from "../../../../../../src/platform/sites/worker/traffic/requests/read-requests.ts";
import { having, table } from "../../../../../support/tables.ts";

const failed = (path: string) => `|GET|${btoa(path)}`;
const shows = (request: string) => [{ taskId: "t1", client: "1-2", request }];

table(
  "a sample of an answer",
  (rest: string) => parseSamples(`proc.failed: type=str value=<t1:80|1-2${rest};>`),
  {
    "has no request after a success": ["", shows("")],
    "has the path of an error": [failed("/api/v2"), shows("GET /api/v2")],
    "hides ids": [failed("/cart/7/a1b2c3/AbCdE"), shows("GET /cart/*/*/*")],
    "hides a mail address": [failed("/ann@a.test"), shows("GET /*")],
  },
);

const idOf = (path = "/") =>
  `route,1000,1,1,10.0.0.1,GET,${Buffer.from(path).toString("base64url")}`;

table(
  "a request that has ended",
  ([rest, path]: [string, string?]) => readEnded(`${idOf(path)} ${rest}`),
  {
    "is an error with a task's status 500": [
      ["500 -- 0 1 2 3 9"],
      having({ outcome: "errors", latencyMs: 6 }),
    ],
    "is limited by the proxy's status 429": [
      ["429 LR 0 -1 -1 -1 0"],
      having({ outcome: "limited" }),
    ],
    "has no latency if the proxy refuses it": [
      ["403 PR 0 0 -1 -1 0"],
      having({ outcome: "refused", latencyMs: undefined }),
    ],
    "needs numbers for timers": [["200 -- 0 0 x 0 0"], undefined],
    "hides a token of letters": [
      ["200 -- 0 0 0 0 0", "/reset/aBcDeFgHiJkLmNoP"],
      having({ path: "GET /reset/*" }),
    ],
    "hides a long name with three digits, but no short one": [
      ["200 -- 0 0 0 0 0", "/h264/order123"],
      having({ path: "GET /h264/*" }),
    ],
  },
);

table(
  "the waiting requests",
  ([ids, nowMs]: [string[], number]) =>
    readWaiting(
      ids.map((id) => `0x1: key=${id} use=1`).join("\n"),
      new Map([["route", 100]]),
      nowMs,
    ),
  {
    "count after their route's time": [
      [[idOf()], 1101],
      having([{ outcome: "unanswered", latencyMs: 101, atMs: 1101 }]),
    ],
    "do not count before": [[[idOf()], 1100], []],
    "need a known route": [[[`other${idOf()}`], 2000], []],
    "need a whole id": [[["route,1000,1"], 2000], []],
    "are at most 500 for a route": [[Array(501).fill(idOf()), 2000], having({ length: 500 })],
  },
);
