import { findingName } from "../../../api/syntax/findings.ts";
import type { ReleaseStep } from "../../../gen/skep/ReleaseStep.ts";
import type { Run } from "../../../gen/skep/Run.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { decideRun, runStateOf } from "../../../manager/orchestrator/runs/run-facts.ts";
import { nameOf } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { currentRunOf, isOpen, runNameOf, runsOf } from "../../../model/runs/run-history.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { Finding } from "./finding.ts";

/** Reports each run under way that a write has replaced by another. */
export function replacedRunFindings(before: StoreView, after: StoreView): Finding[] {
  return [...after.all("service")].flatMap((service) => {
    const [stored, run] = [before.get("service", service.id), currentRunOf(service)];
    return stored && run && run.id !== currentRunOf(stored)?.id
      ? replacementOf(before, stored)
      : [];
  });
}

/** Reports each run under way that the steps of a release would replace, or remove with its service. */
export function plannedRunFindings(view: StoreView, steps: readonly ReleaseStep[]): Finding[] {
  return steps.flatMap(({ action, serviceId, spec }) => {
    const service = view.get("service", serviceId);
    if (service && action === "STEP_REMOVE") {
      const oneOff = runsOf(service).find((run) => run.oneOff && isOpen(run));
      const run = oneOff ?? runUnderWay(view, service);
      return findingOf(service, run, `the removal of ${nameOf(service)} stops`);
    }
    if (!service || !spec || (action !== "STEP_UPDATE" && action !== "STEP_RETRY")) return [];
    return decideRun(view, service, spec, { cause: "start" }) === "run"
      ? replacementOf(view, service)
      : [];
  });
}

function replacementOf(view: StoreView, service: Service): Finding[] {
  return findingOf(service, runUnderWay(view, service), "a new run replaces");
}

function runUnderWay(view: StoreView, service: Service): Run | undefined {
  const run = currentRunOf(service);
  return run && runStateOf(view, service) === "underWay" ? run : undefined;
}

function findingOf(service: Service, run: Run | undefined, effect: string): Finding[] {
  if (run === undefined) return [];
  const [name, runName] = [nameOf(service), runNameOf(service, run)];
  return [
    {
      kind: "run",
      name: findingName("run", name),
      stack: stackOfSpec(service.spec),
      service: name,
      text: `${effect} run ${runName}, which is under way and may be left half done`,
      advice: `to wait for its end, run \`skep job logs -f ${runName}\``,
    },
  ];
}
