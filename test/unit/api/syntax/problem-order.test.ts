import assert from "node:assert/strict";
import type { ProblemJson } from "../../../../src/api/wire/problem.ts";
import { problemGroups } from "../../../../src/client/text/problem-groups.ts";
import { matchingGroups } from "../../../../src/console/pages/state/problems.ts";
import type { Problem } from "../../../../src/gen/skep/Problem.ts";
import { paragraphsOf } from "../../../../src/platform/problems/manager/alerts/message-text.ts";
import { groupByCause } from "../../../../src/platform/problems/manager/detection/causes.ts";
import { partOf } from "../../../support/tables.ts";

/** Each id begins with its level. In "a<b", a is a consequence of b. */
const cases = [
  ["warning critical outage", "outage critical warning"],
  ["warning1 warning2 critical1 critical2", "critical1 critical2 warning1 warning2"],
  [
    "critical1 critical2 warning<critical2 critical3<critical2 outage<critical2",
    "critical2 outage critical3 warning critical1",
  ],
  ["critical outage<warning warning", "warning outage critical"],
] as const;

describe("the order of problems", () => {
  for (const [given, want] of cases) {
    const problems = given.split(" ").map((word) => {
      const [id = "", causeId] = word.split("<");
      const severity = id.startsWith("warning") ? "warning" : "critical";
      const isOutage = id.startsWith("outage");
      return partOf<Problem>({ id, text: id, severity, isOutage, ...(causeId && { causeId }) });
    });
    const listed = problems.map(({ id, causeId, severity, isOutage }) =>
      partOf<ProblemJson>({
        ID: id,
        Severity: severity === "warning" ? "warning" : "critical",
        IsOutage: isOutage === true,
        ...(causeId && { CauseID: causeId }),
      }),
    );

    it(`is "${want}" in the API, alerts, status and the console`, () => {
      const orders = [
        groupByCause(problems, new Map()).map(({ id }) => id),
        paragraphsOf({ begun: problems, over: [] }).map(({ text }) => text.split(" ")[1]),
        problemGroups(listed).flatMap((group) => group.map(({ ID }) => ID)),
        matchingGroups(listed, () => true).flatMap((group) => group.map(({ ID }) => ID)),
      ];
      for (const order of orders) assert.equal(order.join(" "), want);
    });
  }

  it("puts a silenced outage after a warning", () => {
    const groups = problemGroups([
      partOf<ProblemJson>({ ID: "outage", IsOutage: true, SilencedUntil: "2030-01-01T00:00:00Z" }),
      partOf<ProblemJson>({ ID: "warning", Severity: "warning" }),
    ]);
    assert.deepEqual(
      groups.flat().map(({ ID }) => ID),
      ["warning", "outage"],
    );
  });
});
