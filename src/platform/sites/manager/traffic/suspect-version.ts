import { routeName } from "../../../../api/syntax/routes/route-text.ts";
import type { ProbedVersions } from "../../../../gen/skep/ProbedVersions.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import type { UpdateTraffic } from "../../../../gen/skep/UpdateTraffic.ts";
import type { UsualWaits } from "../../../../gen/skep/UsualWaits.ts";
import { isLive } from "../../../../manager/orchestrator/task-queries.ts";
import { startedAtMs } from "../../../../manager/orchestrator/update-status.ts";
import { probedRoutes } from "../../../../model/routes/update-probe.ts";
import type { CountedResponses } from "./counted-responses.ts";
import { suspectErrors } from "./only-errors.ts";
import { mayBeStarting, probedVersions, suspectProbes } from "./probes.ts";
import type { Suspicion } from "./suspicion.ts";
import type { TaskTraffic } from "./task-traffic.ts";
import { type Requests, suspectHanging, usualWaits } from "./unanswered.ts";

export interface Versions {
  /** The new version's tasks. */
  readonly fresh: readonly Task[];
  /** Per slot, the old task that responded last. */
  readonly old: readonly Task[];
  readonly allOld: readonly Task[];
  readonly counted: CountedResponses;
  /** The state that earlier evaluations stored in the update's status. */
  readonly known: UpdateTraffic;
  /** Whether the new tasks serve real clients successfully, which overrides failed HTTP probes. */
  readonly servesClients: boolean;
}

export interface Findings {
  readonly suspicions: readonly Suspicion[];
  /** To be stored in the update's status, as is `usualWaits`. */
  readonly probes: ProbedVersions;
  readonly usualWaits: UsualWaits;
}

/**
 * Finds signs of a bad version that comparing error rates misses: total failure at low traffic, hanging requests, and
 * failed probes.
 */
export function suspectVersion(
  service: Service,
  { fresh, old, allOld, counted, known, servesClients }: Versions,
  traffic: TaskTraffic,
  nowMs: number,
): Findings {
  const nowSecond = traffic.nowSecond();
  const probesOf = (tasks: readonly Task[]) =>
    tasks
      .flatMap(({ id }) => traffic.probesOf(id, nowMs - startedAtMs(service)))
      .filter(({ isChecked: taskHasHealthCheck }) => !taskHasHealthCheck);
  const requestsOf = (tasks: readonly Task[]): Requests[] =>
    tasks.map(({ id }) => ({
      answers: traffic.secondsOf(id),
      waits: traffic.waitsOf(id),
    }));
  const freshProbes = probesOf(fresh);
  const probes = probedVersions(known.probes, probedRoutes(service).map(routeName), {
    fresh: freshProbes,
    oldRunning: probesOf(allOld.filter(isLive)),
    oldStopped: probesOf(allOld.filter((task) => !isLive(task))),
  });
  const oldRequests = requestsOf(old);
  // Without any data yet, the leader cannot tell long polling from hanging, so assume that waiting is normal.
  const hasNoData =
    traffic.listenedMs() < 0 && oldRequests.every((task) => task.answers.length === 0);
  const waitingIsNormal = { held: 0, unansweredShare: 1 };
  const baseline =
    known.usualWaits ??
    (hasNoData ? waitingIsNormal : usualWaits(requestsOf(allOld.filter(isLive)), nowSecond));
  const found = { probes, usualWaits: baseline };
  const bothVersionsFailProbes = probes.wasDown && probes.wellOnNew.length === 0;
  // The old version may have failed the probed path while still serving its clients.
  const servedClients = known.oldRequests > known.oldErrors && known.wasBusy;
  // Suspect nothing if the new version has passed already, or if the old one is no better.
  if (known.passed || known.sawOutage || (bothVersionsFailProbes && !servedClients))
    return { ...found, suspicions: [] };
  // For a slow-starting version, only count errors from after a probe showed that startup had finished.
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
      freshProbes.some(({ status }) => mayBeStarting(status)),
    ),
    ...suspectHanging({
      fresh: requestsOf(fresh),
      old: requestsOf(allOld.filter(isLive)),
      usual: baseline,
      hasAnswered: probes.wellOnNew.length > 0,
      wasBusy: known.wasBusy,
      nowSecond,
    }),
    ...(servesClients ? [] : suspectProbes(probes, freshProbes)),
  ];
  return { ...found, suspicions };
}
