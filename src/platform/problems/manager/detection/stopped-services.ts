import { fewNames } from "../../../../base/lists.ts";
import { shellWord } from "../../../../base/shell-word.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { StopRecord } from "../../../../gen/skep/StopRecord.ts";
import { releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { isScaledToZero } from "../../../../model/stopped-service.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { minuteText } from "../../../sites/model/certificates/certificate-state.ts";
import { maintenanceOf } from "../../../sites/model/maintenance.ts";
import { escalateIf } from "./levels.ts";
import { problemOf, serviceSubject, tasksTopic } from "./problem.ts";

/** Reports a service with 0 replicas whose routes are still getting requests. */
export function scaledToZeroProblems(view: StoreView, service: Service): Problem[] {
  const hosts = new Set(
    service.failingRoutes?.routes.map(({ route }) => route.replace(/\/.*/, "")),
  );
  const sites = [...hosts].filter(
    (host) => !maintenanceOf(view.cluster(), host, stackOfSpec(service.spec)),
  );
  const [site] = sites;
  if (site === undefined) return [];
  const text = `${changeText(view, service)}, so visitors of ${fewNames(sites)} get 503: run "${startCommand(service)}", or show a maintenance page with "skep route maintenance on ${sites.map(shellWord).join(" ")}"`;
  return [{ ...stoppedProblem(service, text), site }];
}

/** The problem for a stopped or zero-replica service that a failing service depends on. */
export function stoppedDependencyProblem(view: StoreView, service: Service): Problem {
  const text = `${changeText(view, service)}, but is still needed: run "${startCommand(service)}"`;
  return stoppedProblem(service, text);
}

function stoppedProblem(service: Service, text: string): Problem {
  return escalateIf(
    true,
    "outage",
    problemOf(serviceSubject(service), "stopped", text, tasksTopic),
  );
}

// Scaling a stopped service also starts it.
function startCommand(service: Service): string {
  const { name, stack } = serviceSubject(service);
  if (isScaledToZero(service))
    return `skep service scale ${name}=${service.previousSpec?.replicated?.replicas || 1}`;
  return stack ? `skep stack start ${stack} ${name}` : `skep service update ${name}`;
}

function changeText(view: StoreView, service: Service): string {
  const { name } = serviceSubject(service);
  const { user, at } = (service.stopped ? service.stopRecord : lastScaling(view, service)) ?? {};
  return [
    `service ${name} was ${service.stopped ? "stopped" : "scaled to 0"}`,
    user && `by ${user}`,
    at && `at ${minuteText(timestampMs(at))}`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** Searches the stack's release history for the manual change or release that set 0 replicas. */
function lastScaling(view: StoreView, service: Service): StopRecord | undefined {
  const { name, stack } = serviceSubject(service);
  let scaling: StopRecord | undefined;
  // Walk from the newest release backwards, to the earliest one in the unbroken run of releases with 0 replicas.
  for (const { byHand: manualEdits, steps, number, origin, failure } of releasesOf(view, stack)) {
    const manual = manualEdits?.changes.findLast(
      (change) => change.name === name && change.fields.some((field) => /\bReplicas$/.test(field)),
    );
    if (manual !== undefined) return scaling ?? manual;
    const step = steps.find((candidate) => candidate.name === name);
    if (step === undefined || failure !== null || step.action === "STEP_KEEP") continue;
    if (step.spec?.replicated?.replicas !== 0) break;
    scaling = {
      user: `release ${number}${origin?.user ? ` of ${origin.user}` : ""}`,
      at: step.begunAt,
    };
  }
  return scaling;
}
