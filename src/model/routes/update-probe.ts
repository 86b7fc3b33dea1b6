import { routeName } from "../../api/syntax/routes/route-text.ts";
import { serviceLabels } from "../../api/syntax/service-labels.ts";
import type { ProbedRoutes } from "../../gen/skep/ProbedRoutes.ts";
import type { Route } from "../../gen/skep/Route.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { invalid } from "../common-checks.ts";
import { routesOf } from "./service-routes.ts";

const label = serviceLabels.updateProbe;
/** Further routes of a service get no GET. */
export const probedRoutesMax = 10;

/** The GETs that nodes send to the service's tasks now. */
export function wantedProbes(service: Service): ProbedRoutes {
  if (service.doubtedAt) return { routes: routesToProbe(service.spec), includesChecked: true };
  return { routes: probedRoutes(service) };
}

/** The routes that get a GET for a release or an update, until a good answer. */
export function probedRoutes({ spec, updateStatus, isProbed }: Service): Route[] {
  const traffic = updateStatus?.state === "UPDATING" ? updateStatus.traffic : undefined;
  if (!traffic || traffic.passed) return isProbed ? routesToProbe(spec) : [];
  return routesToProbe(spec).filter(
    (route) => !traffic.probes?.wellOnNew.includes(routeName(route)),
  );
}

/** The routes that may get a GET at all. */
export function routesToProbe(spec: ServiceSpec | null): Route[] {
  const labels = spec?.annotations?.labels;
  if (labels?.[label] === "false") return [];
  return routesOf(labels)
    .filter(({ port }) => port !== 0)
    .slice(0, probedRoutesMax);
}

/** Whether a GET with this status shows that the task works. 0 stands for no answer. */
export function isWell(status: number): boolean {
  return status > 0 && status < 500;
}

/** Throws INVALID_ARGUMENT for a malformed label. */
export function checkUpdateProbe(spec: ServiceSpec): void {
  const text = spec.annotations?.labels[label] ?? "true";
  if (text === "true" || text === "false") return;
  throw invalid(`update-probe "${text}" (label ${label})`, "give true or false");
}
