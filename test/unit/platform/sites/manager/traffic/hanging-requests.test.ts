import {
  suspectHanging,
  type WaitEvidence,
} from "../../../../../../src/platform/sites/manager/traffic/unanswered.ts";
import { table } from "../../../../../support/tables.ts";
import { answered } from "./answers.ts";

/** These clients have waited for a second each, and then left. */
const left = (count: number, at = 995) => ({ at, waiting: count, abandoned: count });
const open = (waiting: number, at = 1000) => ({ at, waiting, abandoned: 0 });
const task = (waits: ReturnType<typeof left>[], good = 0, at = 1000) => ({
  fresh: [{ waits, answers: answered(good, 0, at).seconds }],
});
const [proven, suspected] = [[true], [false]];
const plain = {
  fresh: [],
  old: [],
  usual: { held: 0, unansweredShare: 0 },
  hasAnswered: false,
  wasBusy: false,
  nowSecond: 1000,
};

table(
  "that a version hangs",
  (given: Partial<WaitEvidence>) =>
    suspectHanging({ ...plain, ...given }).map(({ isProven }) => isProven),
  {
    "is proven by three requests without any answer": [task([open(3)]), proven],
    "is suspected after two": [task([open(2)]), suspected],
    "is proven by one on a busy site": [{ ...task([open(1)]), wasBusy: true }, proven],
    "is not proven by three if the GET was answered": [
      { ...task([open(3)]), hasAnswered: true },
      suspected,
    ],
    "is not proven by nine beside an answer": [task([left(9)], 1), suspected],
    "is proven by ten beside an answer": [task([left(10)], 1), proven],
    "is not proven by a share that may be chance": [task([left(10)], 20), suspected],
    "is proven in spite of answers long ago": [task([open(20)], 500, 900), proven],
    "is not suspected for a quarter of the requests": [task([left(10)], 30), []],
    "is not suspected if clients leave at once": [task([{ ...left(9), waiting: 0 }]), []],
    "is not suspected for twice the usual long polls": [
      { ...task([open(6)]), usual: { held: 3, unansweredShare: 0 } },
      [],
    ],
    "is not suspected if the old tasks hang too": [
      { ...task([open(9)]), old: task([open(9)]).fresh },
      [],
    ],
    "is not suspected after ten good seconds": [task([left(20, 980)], 1), []],
    "is not suspected for a brief stall": [task([left(20)], 500, 980), []],
    "is not suspected from an outdated report": [task([open(9, 995)]), []],
  },
);
