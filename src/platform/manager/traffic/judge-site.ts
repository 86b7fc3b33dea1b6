import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { runningAtMs } from "../../../manager/orchestrator/task-facts.ts";
import { isWell } from "../../../model/routes/update-probe.ts";
import { timestampMs } from "../../../model/time.ts";
import { straysMax } from "./strays.ts";
import { isOut } from "./streak.ts";
import type { TaskAnswers } from "./task-answers.ts";
import { shareOf, sumOf } from "./verdict.ts";

/** Errors so soon after the start of a task may be those of its predecessor. */
const settleSeconds = 10;
/** A doubt lasts so long after the last failed request, and so does an answer to Skep's GET. */
const doubtSeconds = 60;
/** The GET gets this long for its first answer. */
const answerMs = 10_000;
/** Clients count together if they have failed within this time. Over a night, scanners alone would be enough. */
const clientsSeconds = 300;
/** Where the GET can tell nothing, it takes so many failed requests. */
const unprobedWeightMin = 20;

/** Pure: whether a site has an outage, and whether its running tasks should get Skep's GET to find that out. */
export function judgeSite(
  service: Service,
  running: readonly Task[],
  answers: TaskAnswers,
  nowMs: number,
): { readonly isDown: boolean; readonly isDoubted: boolean } {
  const { outage } = service;
  const [streak, nowSecond] = [answers.streakOf(service.id), answers.nowSecond()];
  const quietSeconds = nowSecond - (streak?.lastAt ?? Number.NEGATIVE_INFINITY);
  // Only tasks that were there for it count: a fix ends the outage, also if no visitor comes.
  const seenAtMs = outage ? timestampMs(outage) : nowMs - 1_000 * (quietSeconds + settleSeconds);
  const looksDown =
    isOut(Boolean(outage), streak, nowSecond, answers.listenedMs()) &&
    running.some((task) => (runningAtMs(task) ?? 0) <= seenAtMs);
  const isDown = looksDown && isConfirmed(service, running, answers, nowMs);
  // An update needs the GET sooner, to tell a stray client from a bad version.
  const failsAll = ({ id }: Task): boolean => {
    const sum = sumOf(answers.secondsOf(id).filter(({ at }) => at > nowSecond - doubtSeconds));
    return sum.errors > 1 && shareOf(sum) >= 0.9;
  };
  return {
    isDown,
    isDoubted: isDown || (looksDown && quietSeconds < doubtSeconds) || running.some(failsAll),
  };
}

/** Whether the site is down, and has not only been asked for something that it cannot do. */
function isConfirmed(
  { id: serviceId, outage, doubtedAt }: Service,
  running: readonly Task[],
  answers: TaskAnswers,
  nowMs: number,
): boolean {
  if (!doubtedAt || Math.min(nowMs - timestampMs(doubtedAt), answers.listenedMs()) < answerMs)
    return Boolean(outage);
  const probes = running.flatMap(({ id }) => answers.probesOf(id, 1_000 * doubtSeconds));
  const working = new Set(probes.filter(({ status }) => isWell(status)).map(({ route }) => route));
  if (probes.some(({ route }) => !working.has(route))) return true;
  const streak = answers.streakOf(serviceId);
  if (streak === undefined) return probes.length === 0;
  const fromAt = Math.max(streak.firstAt, streak.lastAt - clientsSeconds);
  const failed = running
    .flatMap(({ id }) => answers.visitorsOf(id).failed)
    .filter(({ at }) => at >= fromAt);
  if (new Set(failed.map(({ client }) => client)).size > straysMax) return true;
  // If the proxies do not reach the tasks, it does not help that those work.
  const isReached = running.some(({ id }) =>
    [...answers.secondsOf(id), ...answers.waitsOf(id)].some(
      ({ at }) => at > streak.lastAt - settleSeconds,
    ),
  );
  return (
    (probes.length === 0 || !isReached) && (Boolean(outage) || streak.weight >= unprobedWeightMin)
  );
}
