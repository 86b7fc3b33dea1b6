import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import {
  nextProblems,
  type TrackedProblem,
} from "../../../../../../src/platform/problems/manager/journal/problem-entries.ts";
import { having, table } from "../../../../../support/tables.ts";

/**
 * Looks every three seconds. A letter is the problem's text at that time, and a dot its absence. A capital letter is also
 * its stage, and "?" hides it.
 */
function entriesAfter(looks: string) {
  let watched = new Map<string, TrackedProblem>();
  return [...looks].flatMap((text, at) => {
    const stage = /[A-Z]/.test(text) && { stage: text };
    const problems = /\w/.test(text)
      ? [{ ...problemOf(swarmSubject, "quorum", text), ...stage }]
      : [];
    const now = { atMs: 3_000 * at, monotonicMs: 3_000 * at };
    const next = nextProblems(watched, problems, now, () => text === "?");
    watched = next.watched;
    return next.entries;
  });
}

const begun = { atMs: 0, fact: { text: "a", lastedMs: undefined } };

table("a problem in the journal", entriesAfter, {
  "is missing if it was brief": ["aaa....", []],
  "appears after nine seconds, with its true start": ["aaaa", having([begun])],
  "has the text of that moment": ["bbba", having([begun])],
  "appears once": ["aaaaaaaaa", having([begun])],
  "outlasts brief gaps": ["aaaa...a...", having([begun])],
  "is not over while it is hidden": ["aaaa??????..a", having([begun])],
  "has each stage that lasts": [
    "AAAABAACCCCCCCCC",
    having([{ atMs: 0 }, { atMs: 21_000, fact: { type: "problem-changed", text: "C" } }]),
  ],
  "has its true end after a brief stage": [
    "AAAABB....",
    having([{ atMs: 0 }, { fact: { lastedMs: 18_000 } }]),
  ],
  "is over after nine seconds, with its true end": [
    "aaaab.....",
    having([begun, { atMs: 15_000, fact: { text: "a", lastedMs: 15_000 } }]),
  ],
});
