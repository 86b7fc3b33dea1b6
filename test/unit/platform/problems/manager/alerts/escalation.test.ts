import assert from "node:assert/strict";
import type { Problem } from "../../../../../../src/gen/skep/Problem.ts";
import type { ProblemTime } from "../../../../../../src/gen/skep/ProblemTime.ts";
import type { Webhook } from "../../../../../../src/gen/skep/Webhook.ts";
import { paragraphsOf } from "../../../../../../src/platform/problems/manager/alerts/message-text.ts";
import {
  type ConditionObservations,
  hasAlertUpdates,
  inheritedObservations,
  observationsAfter,
  observe,
  openAlertsAfter,
  planMessage,
} from "../../../../../../src/platform/problems/manager/alerts/plan-message.ts";
import { nextProblemTimes } from "../../../../../../src/platform/problems/manager/detection/problem-times.ts";
import { seededRandom } from "../../../../../support/seeded-random.ts";
import { partOf, table } from "../../../../../support/tables.ts";

const stepMs = 30_000;

/**
 * A line for each problem, with a sign for each step: its level from 1 to 3, "s" if it is silenced, or "." if absent.
 * A capital letter is a warning at that stage, and "I" is stage "A" with an incomplete text.
 * While "root" is present, it is the cause of all others.
 */
type History = Record<string, string>;

function problemsAt(history: History, step: number): Problem[] {
  const present = Object.entries(history).filter(([, line]) => /\w/.test(line.charAt(step)));
  const hasRoot = present.some(([id]) => id === "root");
  return present.map(([id, line]) =>
    partOf<Problem>({
      id,
      name: id,
      text: id,
      severity: Number(line[step]) > 1 ? "critical" : "warning",
      isOutage: line[step] === "3",
      silencedUntilMs: Number(line[step] === "s"),
      ...(/[A-Z]/.test(line.charAt(step)) && { stage: line.charAt(step).replace("I", "A") }),
      isIncomplete: line[step] === "I",
      causeId: hasRoot && id !== "root" ? "root" : "",
    }),
  );
}

/** The messages with their steps, for alerts after two steps. */
function messagesOf(history: History, hasElection = () => false, afterMs = 2 * stepMs): string[] {
  let observations: ConditionObservations = new Map();
  let told: Problem[] = [];
  let list: ProblemTime[] = [];
  const messages: string[] = [];
  const steps = Math.max(...Object.values(history).map(({ length }) => length)) + 30;
  for (let step = 0; step < steps; step++) {
    const nowMs = stepMs * (step + 1);
    const problems = problemsAt(history, step);
    list = nextProblemTimes(
      { problemTimes: { list }, webhook: partOf<Webhook>({ told }) },
      problems,
      nowMs,
    );
    if (hasElection()) observations = inheritedObservations(list, nowMs, nowMs);
    const moment = { problems, told, afterMs, nowMs };
    observations = observe(observations, moment);
    const updates = planMessage(observations, moment);
    [observations, told] = [
      observationsAfter(observations, updates),
      openAlertsAfter(told, updates),
    ];
    if (hasAlertUpdates(updates))
      messages.push(
        `${step} ${paragraphsOf(updates)
          .map(({ text }) => text)
          .join(" ")
          .replaceAll(" (critical)", "")}`,
      );
  }
  return messages;
}

table("alerts", (history: History) => messagesOf(history), {
  "tell once of a problem and of its end": [{ a: "11111" }, ["2 PROBLEM: a", "6 OVER: a"]],
  "omit a silenced problem": [{ a: "sssss" }, []],
  "omit brief problems that are far apart": [{ a: "11....11" }, []],
  "wait four times as long for the end of a relapse": [
    { a: "111...111" },
    ["2 PROBLEM: a", "4 OVER: a", "8 PROBLEM: a", "16 OVER: a"],
  ],
  "do not hold an end for a problem that lasts": [
    { a: "111", b: "11111111" },
    ["2 PROBLEM: a PROBLEM: b", "4 OVER: a", "9 OVER: b"],
  ],
  "tell of each higher level": [
    { a: "111222333" },
    ["2 PROBLEM: a", "5 WORSE: a", "8 WORSE: a", "10 OVER: a"],
  ],
  "omit a brief outage": [{ a: "1113111" }, ["2 PROBLEM: a", "8 OVER: a"]],
  "tell once of a level that flaps": [
    { a: "111333".repeat(9) },
    ["2 PROBLEM: a", "5 WORSE: a", "55 OVER: a"],
  ],
  "tell of a second outage after a lasting improvement": [
    { a: `333${"1".repeat(12)}333` },
    ["2 PROBLEM: a", "14 BETTER: a", "17 WORSE: a", "19 OVER: a"],
  ],
  "tell of a cause and its consequence together": [
    { root: "22222", a: ".111111111" },
    ["3 PROBLEM: root ↳ a", "11 OVER: root ↳ a"],
  ],
  "omit a later consequence, also while it recovers": [
    { root: "22222222", a: "....2222222222" },
    ["2 PROBLEM: root", "9 OVER: root"],
  ],
  "tell of a consequence that does not recover": [
    { root: "22222", a: `...${"1".repeat(15)}` },
    ["2 PROBLEM: root", "6 OVER: root", "14 PROBLEM: a", "19 OVER: a"],
  ],
  "do not wait for the recovery of one that gets worse": [
    { root: "22222", a: "...1111333" },
    ["2 PROBLEM: root", "6 OVER: root", "9 PROBLEM: a", "11 OVER: a"],
  ],
  "are not delayed by a brief cause": [{ root: "2", a: "333" }, ["2 PROBLEM: a", "4 OVER: a"]],
  "tell of the outage of each service": [
    { root: "222222", a: "333333", b: "...333" },
    ["2 PROBLEM: root ↳ a", "5 WORSE: root ↳ b", "7 OVER: root ↳ a ↳ b"],
  ],
  "tell of each stage of a consequence": [
    { root: "222222222", a: "AAABBBAAA" },
    ["2 PROBLEM: root ↳ a", "5 CHANGED: root ↳ a", "8 CHANGED: root ↳ a", "10 OVER: root ↳ a"],
  ],
  "omit a brief stage, and the end of stages": [
    { root: "222222222", a: "AAABAA111" },
    ["2 PROBLEM: root ↳ a", "10 OVER: root ↳ a"],
  ],
  "tell of a new stage at once after the cause has ended": [
    { root: "222", a: "AAABBBB" },
    ["2 PROBLEM: root ↳ a", "5 CHANGED: a", "6 OVER: root", "8 OVER: a"],
  ],
  "name the silenced cause of an outage": [
    { root: "ssssss", a: "sss333" },
    ["5 WORSE: root ↳ a", "7 OVER: a"],
  ],
});

table("an alert without a delay", (history: History) => messagesOf(history, undefined, 0)[0], {
  "is sent at once": [{ root: "22", a: "AA" }, "0 PROBLEM: root ↳ a"],
  "waits for an incomplete text": [{ root: "22", a: "IA" }, "1 PROBLEM: root ↳ a"],
  "does not wait for long": [{ root: "2222", a: "IIII" }, "1 PROBLEM: root ↳ a"],
});

describe("a generated incident, with elections", () => {
  it("sends one alert for its cause, one for each worsening, and one at its end", () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = seededRandom(seed);
      const below = (limit: number) => Math.floor(limit * random.float());
      const levels = { root: 1, a: 0, b: 0, c: 0 };
      const ids = ["root", "a", "b", "c"] as const;
      const history = { root: "", a: "", b: "", c: "" };
      const extend = (id: keyof typeof levels, steps: number) => {
        history[id] += String(levels[id] || ".").repeat(steps);
      };
      const want = ["PROBLEM"];
      for (const id of ids) extend(id, 4);
      for (let phase = 0; phase < 6; phase++) {
        const [changed, level] = [ids[below(4)] ?? "root", 1 + below(3)];
        const isNews =
          changed === "root" || level === 3 || level > Math.max(...Object.values(levels));
        if (level > levels[changed] && isNews) want.push("WORSE");
        levels[changed] = Math.max(level, levels[changed]);
        const steps = 4 + below(12);
        for (const id of ids) extend(id, steps);
      }
      for (const id of ids.slice(1)) extend(id, below(8));
      const messages = messagesOf(history, () => below(4) === 0);
      const headings = messages.flatMap((message) => message.match(/[A-Z]+/g));
      assert.deepEqual(headings, [...want, "OVER"], JSON.stringify({ seed, history, messages }));
    }
  });
});
