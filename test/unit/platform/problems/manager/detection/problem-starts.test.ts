import type { SilenceInput } from "../../../../../../src/gen/skep/Silence.ts";
import {
  problemOf,
  swarmSubject,
} from "../../../../../../src/platform/problems/manager/detection/problem.ts";
import {
  nextProblemTimes,
  withProblemTimes,
} from "../../../../../../src/platform/problems/manager/detection/problem-times.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

const problem = problemOf(swarmSubject, "quorum", "at risk");
const times = (goneMs: number, sinceMs = 5) => [{ id: problem.id, sinceMs, goneMs }];

table(
  "the times of a problem",
  (given: { goneMs: number; isPresent?: boolean; isTold?: boolean }) =>
    nextProblemTimes(
      aCluster({
        problemTimes: { list: times(given.goneMs) },
        webhook: { told: given.isTold ? [problem] : [] },
      }),
      given.isPresent ? [problem] : [],
      100_000,
    ),
  {
    "stay while it lasts": [{ goneMs: 0, isPresent: true }, times(0)],
    "get its end": [{ goneMs: 0 }, times(100_000)],
    "keep its start if it returns within a minute": [{ goneMs: 40_001, isPresent: true }, times(0)],
    "begin anew if it returns later": [{ goneMs: 40_000, isPresent: true }, times(0, 100_000)],
    "are forgotten after a minute": [{ goneMs: 40_000 }, []],
    "stay until the webhook knows of its end": [{ goneMs: 40_000, isTold: true }, times(40_000)],
  },
);

table(
  "a listed problem",
  (silence: SilenceInput) =>
    withProblemTimes(
      stateWith({ cluster: [aCluster({ silences: { list: [silence] } })] }),
      [problem],
      5,
    )[0]?.silencedUntilMs,
  {
    "has the end of its silence": [{ kind: "quorum", untilMs: 6 }, 6],
    "ignores an expired silence": [{ kind: "quorum", untilMs: 5 }, undefined],
    "ignores the silence of another kind": [{ kind: "job", untilMs: 6 }, undefined],
  },
);
