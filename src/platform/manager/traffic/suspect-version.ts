import { routeName } from "../../../api/syntax/routes/route-text.ts";
import type { ProbedVersions } from "../../../gen/skep/ProbedVersions.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import type { UpdateTraffic } from "../../../gen/skep/UpdateTraffic.ts";
import type { UsualWaits } from "../../../gen/skep/UsualWaits.ts";
import { hasEnded, shouldRun } from "../../../manager/orchestrator/task-facts.ts";
import { startedAtMs } from "../../../manager/orchestrator/update-status.ts";
import { probedRoutes } from "../../../model/routes/update-probe.ts";
import type { CountedAnswers } from "./counted-answers.ts";
import { suspectErrors } from "./only-errors.ts";
import { mayBeStarting, probedVersions, suspectProbes } from "./probes.ts";
import type { Suspicion } from "./suspicion.ts";
import type { TaskAnswers } from "./task-answers.ts";
import { type Requests, suspectHanging, usualWaits } from "./unanswered.ts";

export interface Versions {
  readonly fresh: readonly Task[];
  /** Of each slot, the old task that has answered last. */
  readonly old: readonly Task[];
  readonly allOld: readonly Task[];
  readonly counted: CountedAnswers;
  readonly known: UpdateTraffic;
  /** Whether visitors get good answers from the new tasks, which outweigh Skep's own GET. */
  readonly servesVisitors: boolean;
}

export interface Findings {
  readonly suspicions: readonly Suspicion[];
  /** To be stored in the update's status, as is `usualWaits`. */
  readonly probes: ProbedVersions;
  readonly usualWaits: UsualWaits;
}

/** Pure: the signs of a bad version that a comparison of error rates cannot see. */
export function suspectVersion(
  service: Service,
  { fresh, old, allOld, counted, known, servesVisitors }: Versions,
  answers: TaskAnswers,
  nowMs: number,
): Findings {
  const nowSecond = answers.nowSecond();
  const probesOf = (tasks: readonly Task[]) =>
    tasks
      .flatMap(({ id }) => answers.probesOf(id, nowMs - startedAtMs(service)))
      .filter(({ isChecked }) => !isChecked);
  const requestsOf = (tasks: readonly Task[]): Requests[] =>
    tasks.map(({ id }) => ({
      answers: answers.secondsOf(id),
      waits: answers.waitsOf(id),
    }));
  const isLive = (task: Task): boolean => shouldRun(task) && !hasEnded(task);
  const ofFresh = probesOf(fresh);
  const probes = probedVersions(known.probes, probedRoutes(service).map(routeName), {
    fresh: ofFresh,
    oldRunning: probesOf(allOld.filter(isLive)),
    oldStopped: probesOf(allOld.filter((task) => !isLive(task))),
  });
  const ofOld = requestsOf(old);
  // A leader that has heard nothing yet cannot tell long polls from requests that hang.
  const isDeaf = answers.listenedMs() < 0 && ofOld.every((task) => task.answers.length === 0);
  const usual =
    known.usualWaits ??
    (isDeaf
      ? { held: 0, unansweredShare: 1 }
      : usualWaits(requestsOf(allOld.filter(isLive)), nowSecond));
  const found = { probes, usualWaits: usual };
  const wasDown = probes.wasDown && probes.wellOnNew.length === 0;
  // A version may fail the route's own path, and still serve its visitors.
  const hadVisitors = known.oldRequests > known.oldErrors && known.wasBusy;
  if (known.passed || known.sawOutage || (wasDown && !hadVisitors))
    return { ...found, suspicions: [] };
  // If the version starts slowly, errors count only where the GET has shown that the start is over.
  const started = fresh.flatMap((task) => {
    const seconds = counted.secondsOf(task.id);
    if (!probes.startsSlowly) return [seconds];
    const times = probesOf([task]).flatMap(({ recoveredAt }) => recoveredAt ?? []);
    return times.length === 0 ? [] : [seconds.filter(({ at }) => at > Math.max(...times) + 1)];
  });
  const suspicions = [
    ...suspectErrors(
      started,
      old.map(({ id }) => counted.secondsOf(id)),
      { requests: known.oldRequests, errors: known.oldErrors },
      ofFresh.some(({ status }) => mayBeStarting(status)),
    ),
    ...suspectHanging({
      fresh: requestsOf(fresh),
      old: requestsOf(allOld.filter(isLive)),
      usual,
      hasAnswered: probes.wellOnNew.length > 0,
      wasBusy: known.wasBusy,
      nowSecond,
    }),
    ...(servesVisitors ? [] : suspectProbes(probes, ofFresh)),
  ];
  return { ...found, suspicions };
}
