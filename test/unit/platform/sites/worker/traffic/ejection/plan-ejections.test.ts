import assert from "node:assert/strict";
import type { CheckResult } from "../../../../../../../src/platform/sites/worker/traffic/ejection/observations.ts";
import {
  type Reply,
  type Scenario,
  simulateBackend,
} from "../../../../../../support/routes/simulated-backend.ts";
import { seededRandom } from "../../../../../../support/seeded-random.ts";
import { having, table } from "../../../../../../support/tables.ts";

/** These servers have a fault from second 20 until second 60. */
function fault(servers: string, reply: Reply, check: CheckResult = "passed"): Scenario {
  const isBad = (server: string, second: number) =>
    servers.includes(server) && second >= 20 && second < 60;
  return {
    reply: (server, second) => (isBad(server, second) ? reply : "good"),
    check: (server, second) => (isBad(server, second) ? check : "passed"),
  };
}

function byChance(share: number, reply: Reply, servers = "abc"): Scenario {
  const random = seededRandom(1);
  return {
    seconds: 3_600,
    reply: (server) => (servers.includes(server) && random.float() < share ? reply : "good"),
  };
}

const atMost = (limit: number) => (read: () => unknown) =>
  assert.ok(Number(read()) <= limit, `${read()} is above ${limit}`);
const frozen = fault("a", "hang", "timeout");

table(
  "a bad replica is ejected and taken back",
  (given: Scenario) => simulateBackend(given).reports,
  {
    "if it is frozen": [frozen, /^2\ds a hanging; 6\ds none$/],
    "on a quiet site": [{ ...frozen, perSecond: 0.2 }, /^3\ds a hanging; 6\ds none$/],
    "beside a single other": [{ ...frozen, servers: "ab" }, /^2\ds a hanging; 6\ds none$/],
    "together with a second": [
      fault("ab", "hang", "timeout"),
      /^2\ds a hanging, b hanging; 6\ds none$/,
    ],
    "if it refuses": [fault("a", "refuse", "refused"), /^2\ds a refusing; 6\ds none$/],
    "if it fails everything": [fault("a", "error", "error"), /^2\ds a failing; 6\ds none$/],
    "if it fails, but passes the check": [fault("a", "error"), /^2\ds a failing; 9\ds none$/],
    "if it hangs, but passes the check": [fault("a", "hang"), /^2\ds a hanging; \d+s none$/],
    "across a reload": [{ ...frozen, reloadAt: 40 }, /^2\ds a hanging; 6\ds none$/],
    "by the next daemon": [{ ...frozen, daemonRestartAt: 40 }, /4[01]s a hanging; 6\ds none$/],
    "if it never passes a check": [
      { ...frozen, check: (_, second) => (second < 60 ? "timeout" : "invalid") },
      /^2\ds a hanging; 6\ds none$/,
    ],
    "when the others fail too": [
      { reply: (server, second) => (second >= (server === "a" ? 20 : 40) ? "error" : "good") },
      /^2\ds a failing; 40s none$/,
    ],
  },
);

const nobody = having({ reports: "", downSeconds: 0 });

table("nobody is ejected", simulateBackend, {
  "or checked while all is well": [{ reply: () => "good" }, having({ checks: 0, downSeconds: 0 })],
  "or checked without requests": [{ ...frozen, perSecond: 0 }, having({ checks: 0 })],
  "if it is the only replica": [{ ...frozen, servers: "a" }, nobody],
  "if an update evaluates it": [{ ...frozen, exempt: "a" }, nobody],
  "if all fail": [fault("abc", "error", "error"), nobody],
  "if all hang": [fault("abc", "hang", "timeout"), nobody],
  "if all refuse": [fault("abc", "refuse", "refused"), nobody],
  "for a URL that always fails": [byChance(0.3, "error"), nobody],
  "for that on a quiet site": [{ ...byChance(0.3, "error"), perSecond: 1 }, nobody],
  "for a slow endpoint": [byChance(0.2, 10), nobody],
  "for long polls": [{ reply: () => 25 }, nobody],
  "for rare long polls": [{ ...byChance(0.5, 25), perSecond: 0.2 }, nobody],
  "for a short pause": [
    { reply: (server, second) => (server === "a" && second < 3 ? 3 - second : "good") },
    nobody,
  ],
  "for the errors of a sticky session": [{ reply: () => "good", stickyErrors: 50 }, nobody],
});

table("the cost of a hold", simulateBackend, {
  "is small if a failing URL is in step with the round robin": [
    { reply: (_server, _second, request) => (request % 3 === 0 ? "error" : "good") },
    having({ reports: "", downSeconds: atMost(2) }),
  ],
  "is under 2% of the failures of a replica that never recovers": [
    byChance(1, "error", "a"),
    having({ reports: /^\ds a failing$/, failures: atMost(720) }),
  ],
  "is also small if only half of its answers fail": [
    byChance(0.5, "error", "a"),
    having({ reports: /^\ds a failing$/, failures: atMost(720) }),
  ],
});
