import assert from "node:assert/strict";
import { restoreRisk } from "../../../../src/operations/services/revisions.ts";

describe("the risk of restoring a revision", () => {
  const completed = {
    Number: 2,
    Outcome: "completed",
    LeftFailing: false,
    IsCurrent: false,
  } as const;
  for (const { name, given, want } of [
    { name: "is none for a completed one", given: {}, want: undefined },
    {
      name: "is its failure",
      given: { Outcome: "failed" },
      want: "revision 2 of service web has failed",
    },
    {
      name: "is that it was failing at the end",
      given: { LeftFailing: true },
      want: "revision 2 of service web was failing when a rollback replaced it",
    },
    {
      name: "is none for the current one",
      given: { Outcome: "failed", IsCurrent: true },
      want: undefined,
    },
  ] as const) {
    it(name, () => assert.equal(restoreRisk("web", { ...completed, ...given }), want));
  }
});
