import { fewNames } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { describeDefect } from "../../../sites/manager/certificates/certificate-defect.ts";
import { RoutedHosts } from "../../../sites/manager/certificates/routed-hosts.ts";
import { escalateIf } from "./levels.ts";
import { problemOf } from "./problem.ts";

/** Reports sites whose certificate clients reject after a change to its secret. One problem per stack and cause. */
export function certificateDefectProblems(view: StoreView): Problem[] {
  const defects = [...view.all("certificate")].flatMap(({ id, defect }) =>
    defect ? { host: id, defect } : [],
  );
  if (defects.length === 0) return [];
  const services = new RoutedHosts().all(view);
  const sites = defects
    .map((site) => ({ ...site, stack: stackOfSpec(services.get(site.host)?.spec) }))
    .sort((a, b) => (a.host < b.host ? -1 : 1));
  return [
    ...Map.groupBy(
      sites,
      ({ stack, defect }) => `${stack} ${defect.kind} ${defect.secret}`,
    ).values(),
  ].map((group) => {
    const [{ host, stack, defect }] = group;
    const { cause, advice } = describeDefect(defect);
    const text = `visitors of ${fewNames(group.map((site) => site.host))} get a certificate error, because ${cause}; ${advice}; run "skep secret update ${defect.secret} FILE"`;
    const subject = { object: "site", objectId: host, name: host, stack };
    return escalateIf(
      true,
      "outage",
      problemOf(subject, "certificate", text, "certificate-defect"),
    );
  });
}
