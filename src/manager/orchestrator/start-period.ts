import { isDeepStrictEqual } from "node:util";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { writesToMounts } from "../../model/defaults.ts";
import { patientStartMs, slowStartMs } from "../../model/health-time.ts";
import { isJob } from "../../model/service-mode.ts";
import { runningAtMs } from "./task-facts.ts";

/** At this length the period grows no further. */
const periodMaxMs = 86_400_000;

/**
 * Pure: the least start period of a new task's health check, given the earlier tasks of its slot, oldest first. A program
 * with data may have to load or recover it, and begins again each time that it is killed (decision 0082).
 */
export function startPeriodMs(service: Service, before: readonly Task[]): number {
  const hasData = writesToMounts(service.spec) || Boolean(service.kept?.volumes.length);
  if (isJob(service) || !hasData) return 0;
  if (before.length === 0)
    return service.isReleased && service.previousSpec === null ? patientStartMs : 0;
  const hasRun = (task: Task) => runningAtMs(task) !== undefined;
  const served = before.findLast(hasRun);
  const last = before.findLast(({ spec }) => isSameProgram(spec, service.spec?.task));
  // A new version gets only what the data is known to need, so that a bad one fails soon.
  const periods = [served, last].map((task) => (task ? 2 * slowStartMs(task) : 0));
  if (last) periods.push(hasRun(last) ? patientStartMs : (last.startPeriodMs ?? 0));
  return Math.min(Math.max(...periods), periodMaxMs);
}

// A forced update or another placement makes no new version.
function isSameProgram(a: TaskSpec | null, b: TaskSpec | null | undefined): boolean {
  return (
    isDeepStrictEqual(a?.container, b?.container) &&
    isDeepStrictEqual(a?.resources, b?.resources) &&
    isDeepStrictEqual(a?.networks, b?.networks)
  );
}
