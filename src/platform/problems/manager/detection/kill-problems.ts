import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { memoryLimitText, repeatedKills } from "../../../../model/memory-kills.ts";
import { isSwitchedOff } from "../../../../model/stopped-service.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { currentKills } from "../../../monitoring/manager/metrics/current-kills.ts";
import { titleOf } from "../../../monitoring/manager/service-status/texts.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Reports a service whose processes are repeatedly OOM-killed. */
export function killProblems(view: StoreView, service: Service, nowMs: number): Problem[] {
  if (isSwitchedOff(service)) return [];
  const { series } = currentKills(service, view.tasksOfService(service.id), nowMs);
  if (series === null || series.count < repeatedKills) return [];
  const text = `${titleOf(service)} keeps running out of memory: the kernel has killed ${series.count} of its processes; ${memoryLimitText(series.limitBytes)}`;
  return [problemOf(serviceSubject(service), "memory-kills", text)];
}
