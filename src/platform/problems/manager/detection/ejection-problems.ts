import type { EjectionReason } from "../../../../gen/skep/EjectionReason.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { slotNameOf } from "../../../../model/managed/hostnames.ts";
import { sortedNameList } from "../../../../model/networks/unencrypted-traffic.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { currentEjections } from "../../../sites/manager/traffic/ejections.ts";
import { problemOf, serviceSubject } from "./problem.ts";

const symptoms: Readonly<Record<EjectionReason, string>> = {
  EJECTED_FAILING: "fails requests that other replicas serve",
  EJECTED_HANGING: "does not answer",
  EJECTED_REFUSING: "refuses connections",
};

/** Reports services with replicas that the proxies have taken out of rotation. */
export function ejectionProblems(view: StoreView): Problem[] {
  const byService = Map.groupBy([...currentEjections(view).values()], ({ task }) => task.serviceId);
  return [...byService].flatMap(([serviceId, ejections]) => {
    const service = view.get("service", serviceId);
    if (service === undefined) return [];
    const subject = serviceSubject(service);
    const replicas = ejections.map(
      ({ task, reason }) => `${slotNameOf(task)} (${symptoms[reason]})`,
    );
    const proxies = [...new Set(ejections.flatMap((ejection) => ejection.proxies))];
    const text = `the routes on ${sortedNameList(proxies)} have ejected ${sortedNameList(replicas)}: see "skep service logs ${subject.name}", or replace the tasks with "skep service update --force ${subject.name}"`;
    return problemOf(subject, "ejected-replica", text);
  });
}
