import type { ServiceInput } from "../../../../../../src/gen/skep/Service.ts";
import { evaluateSite } from "../../../../../../src/platform/sites/manager/traffic/evaluate-site.ts";
import {
  isOutageStreak,
  nextStreak,
  type Streak,
} from "../../../../../../src/platform/sites/manager/traffic/streak.ts";
import { aService, aTask } from "../../../../../support/fakes/builders.ts";
import { having, table } from "../../../../../support/tables.ts";
import { answered, answersOf, type Heard, probed } from "./answers.ts";

type Given = Heard & {
  service?: ServiceInput;
  streak?: Partial<Streak> | null;
  upAt?: number;
  stopAt?: number;
};

const failing = { weight: 20, answered: 0, unansweredAt: 0, firstAt: 0, lastAt: 1000 };
const outage = { outage: { seconds: 900 } };
const [down, suspect] = [
  { isDown: true, isSuspect: true },
  { isDown: false, isSuspect: true },
];
const well = { isDown: false, isSuspect: false };
const reached = { ...probed(200), ...answered(1, 1) };
const clients = (length: number, at = 1000) => ({
  ...reached,
  failed: Array.from({ length }, (_, n) => ({ at, client: `c${n}`, request: "GET /x", errors: 1 })),
});

table(
  "a site with errors",
  ({ service, streak, upAt = 1, stopAt = 0, ...task1 }: Given) =>
    evaluateSite(
      aService({ doubtedAt: { seconds: 990 }, ...service }),
      [aTask({ status: { state: "RUNNING", runningAt: { seconds: upAt } } })],
      {
        ...answersOf({ task1 }),
        streakOf: () => (streak === null ? undefined : { ...failing, ...streak }),
      },
      1e6,
      1_000 * stopAt,
    ),
  {
    "is down after 20 failures if there is no GET": [answered(1, 1), down],
    "is not down after 19": [{ streak: { weight: 19 } }, suspect],
    "stays down with fewer": [{ streak: { weight: 1 }, service: outage }, down],
    "is suspect first": [{ service: { doubtedAt: null } }, suspect],
    "gets ten seconds for the GET": [{ service: { doubtedAt: { seconds: 991 } } }, suspect],
    "is not blamed on a task that has just started": [{ upAt: 995 }, well],
    "is not down for five clients if the GET works": [clients(5), suspect],
    "is down for six": [clients(6), down],
    "is not down for six of long ago": [clients(6, 699), suspect],
    "is down if requests no longer reach its tasks": [{ ...reached, ...answered(1, 0, 990) }, down],
    "is not down for requests that failed when an undone task stopped": [
      { ...probed(200), stopAt: 995 },
      suspect,
    ],
    "is down if requests fail long after that": [{ ...probed(200), stopAt: 985 }, down],
    "is down right after that if the GET fails": [{ ...probed(500), stopAt: 995 }, down],
    "stays down when another task stops": [{ service: outage, stopAt: 995 }, down],
    "stays down under a new leader": [{ streak: null, service: outage }, down],
    "is up once that leader's GET works": [{ streak: null, service: outage, ...probed(200) }, well],
    "is suspect if a task fails its two requests": [{ streak: null, ...answered(2, 2) }, suspect],
    "is not suspect for one": [{ streak: null, ...answered(1, 1) }, well],
    "is not suspect for half of them": [{ streak: null, ...answered(4, 2) }, well],
    "is not suspect a minute later": [{ streak: null, ...answered(2, 2, 940) }, well],
  },
);

table(
  "a further error",
  ([weight, at]: [number, number]) =>
    nextStreak({ ...failing, weight }, { good: 0, errors: 1, abandoned: 0 }, at),
  {
    "adds to all of the same second": [[50, 1000], having({ weight: 51, firstAt: 0 })],
    "adds to at most 30 earlier ones": [[50, 1001], having({ weight: 31 })],
    "begins a streak if the site worked": [[0, 1001], having({ firstAt: 1001 })],
    "begins a streak after a quiet hour": [[50, 4600], having({ weight: 1, firstAt: 4600 })],
  },
);

table(
  "a leader that has seen no request",
  ([wasOut, listenedMs]: [boolean, number]) => isOutageStreak(wasOut, undefined, 0, listenedMs),
  {
    "finds no outage": [[false, 0], false],
    "forgets an outage after an hour": [[true, 3_600_000], false],
  },
);
