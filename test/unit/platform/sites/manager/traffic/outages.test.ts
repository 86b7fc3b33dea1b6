import assert from "node:assert/strict";
import {
  isOutageStreak,
  nextStreak,
  type Outcomes,
  type Streak,
} from "../../../../../../src/platform/sites/manager/traffic/streak.ts";

describe("an outage", () => {
  const cases: [string, (at: number) => Partial<Outcomes> | false, want: boolean][] = [
    ["only errors", () => ({ errors: 50 }), true],
    ["an error each minute", (at) => at % 60 === 0 && { errors: 1 }, true],
    ["errors but for a few files", () => ({ errors: 500, good: 10 }), true],
    ["clients that all give up", (at) => (at < 60 ? { good: 1 } : { abandoned: 1 }), true],
    ["long polls that their clients end", () => ({ abandoned: 5 }), false],
    ["errors until the visitors stay away", (at) => at < 60 && { errors: 1 }, true],
    ["one burst of errors", (at) => at < 10 && { errors: 100 }, false],
    ["errors for every other request", (at) => (at % 2 ? { good: 1 } : { errors: 1 }), false],
    [
      "a client that leaves now and then",
      (at) => (at === 0 ? { good: 99 } : at % 60 === 0 && { abandoned: 1 }),
      false,
    ],
    [
      "errors, and then a few good answers",
      (at) => (at < 175 ? { errors: 999 } : { good: 1 }),
      false,
    ],
  ];
  for (const [name, outcomesAt, want] of cases) {
    it(`${want ? "follows" : "does not follow"} from ${name}`, () => {
      let streak: Streak | undefined;
      let wasOut = false;
      for (let at = 0; at <= 180; at += 1) {
        const outcomes = outcomesAt(at);
        if (outcomes)
          streak = nextStreak(streak, { good: 0, errors: 0, abandoned: 0, ...outcomes }, at);
        wasOut = isOutageStreak(wasOut, streak, at, at * 1_000);
      }
      assert.equal(wasOut, want);
      assert.equal(isOutageStreak(wasOut, streak, 4_000, 4e6), false);
    });
  }

  it("follows from a service that has answered nobody for over ten minutes", () => {
    const isOutWith = (goodAt: number) => {
      let streak: Streak | undefined;
      for (let at = 0; at <= 660; at += 1)
        streak = nextStreak(streak, { good: Number(at === goodAt), errors: 0, abandoned: 1 }, at);
      return isOutageStreak(false, streak, 660, 660_000);
    };
    assert.deepEqual([-1, 0, 300].map(isOutWith), [true, true, false]);
  });

  it("outlasts a change of the leader", () => {
    assert.equal(isOutageStreak(true, undefined, 10, 10_000), true);
  });
});
