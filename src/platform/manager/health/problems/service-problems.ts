import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { Fault } from "../../standing/fault.ts";
import { judgeService } from "../../standing/judge-service.ts";
import { faultText, updateFaultText } from "../../standing/texts.ts";
import { runningTasks } from "../../traffic/route-answers.ts";
import { type ProblemKind, problemOf, serviceSubject, undoneMs } from "./problem.ts";
import { strandedServiceProblems } from "./stranded-services.ts";

const kinds: Readonly<Record<Fault["kind"], ProblemKind>> = {
  "crash-loop": "crash-loop",
  volume: "volume",
  replicas: "replicas",
  outage: "outage",
  "job-overdue": "job",
  "job-failed-before": "job",
  "job-waits": "job",
  "job-failed": "job",
};

/** Pure: at most one problem of the service's tasks, and one of its update. */
export function serviceProblems(view: StoreView, service: Service, nowMs: number): Problem[] {
  if (service.pendingDelete || service.stopped) return [];
  const subject = serviceSubject(service);
  const standing = judgeService(view, service, nowMs);
  const { fault, updateFault } = standing;
  const isPast =
    updateFault?.kind === "rolled-back" &&
    nowMs - timestampMs(service.updateStatus?.completedAt) > undoneMs;
  const ofUpdate = isPast ? "" : updateFaultText(view, service, standing);
  const ofTasks =
    fault && problemOf(subject, kinds[fault.kind], faultText(service, standing), "tasks");
  return [
    ...(ofTasks ? [{ ...ofTasks, ...(isDown(view, service) && { severity: "critical" }) }] : []),
    ...(fault?.kind === "volume" ? strandedServiceProblems(view, service) : []),
    ...(ofUpdate ? [problemOf(subject, "update", ofUpdate)] : []),
  ];
}

function isDown(view: StoreView, service: Service): boolean {
  return !isJob(service) && runningTasks(view, service).length === 0;
}
