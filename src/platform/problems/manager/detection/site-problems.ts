import { routeName, slowThresholdText } from "../../../../api/syntax/routes/route-text.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { isSwitchedOff } from "../../../../model/stopped-service.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { missingHookText } from "../../../exec/manager/hook.ts";
import { optionProblems } from "../../../sites/manager/routes/check-options.ts";
import { openPaths } from "../../../sites/manager/routes/protections/inheritance-warnings.ts";
import { routeOwners } from "../../../sites/manager/routes/protections/route-owners.ts";
import { routeItems } from "../../../sites/manager/routes/route-items.ts";
import { listProxies, proxyWarnings } from "../../../sites/manager/routes/route-warnings.ts";
import { certificateState } from "../../../sites/model/certificates/certificate-state.ts";
import { rankRoutes } from "../../../sites/model/route-precedence.ts";
import { escalateIf } from "./levels.ts";
import { problemOf, serviceSubject, swarmSubject, withSources } from "./problem.ts";

/** The stored error rate is only updated when it changes by a factor of 1.5, so a total outage may be stored as 67%. */
const outagePercent = 66;

/** Reports routes that are not served, and certificates that need attention. */
export function siteProblems(view: StoreView, nowMs: number): Problem[] {
  const services = routeItems(view);
  if (services.length === 0) return [];
  const problems = [...proxyProblems(view), ...openPathProblems(view)];
  const hookWarning = missingHookText(view, view.cluster()?.acme?.spec?.dns?.hook ?? "");
  if (hookWarning)
    problems.push(problemOf(swarmSubject, "certificate", `--dns-hook: ${hookWarning}`));
  const hosts = new Set<string>();
  const ranked = rankRoutes(services);
  const optionErrors = optionProblems(view, ranked);
  for (const { route, service, shadowedBy } of ranked) {
    const { id, serviceName: name, stack } = service;
    const other =
      shadowedBy?.stack === stack ? `service ${shadowedBy.serviceName}` : "another stack";
    const reason = shadowedBy ? `${other} has it or its host` : optionErrors.get(route);
    if (reason !== undefined) {
      const text = `the route ${routeName(route)} of service ${name} is not served: ${reason}`;
      const subject = { object: "service", objectId: id, name, stack };
      problems.push({ ...problemOf(subject, "route", text, routeName(route)), site: route.host });
    } else if (!hosts.has(route.host)) {
      hosts.add(route.host);
      problems.push(...certificateProblems(view, route.host, stack, nowMs));
    }
  }
  return problems;
}

/** Reports the service's routes that exceed their error rate or latency threshold. */
export function routeThresholdProblems(service: Service): Problem[] {
  if (isSwitchedOff(service)) return [];
  const subject = serviceSubject(service);
  const problem = (route: string, state: "failing" | "slow", detail: string) => {
    const paths = state === "slow" ? "slowest" : "failing";
    const quotedRoute = route.startsWith("*") ? `'${route}'` : route;
    const text = `the route ${route} of service ${subject.name} is ${state}: ${detail}; "skep route top ${quotedRoute}" shows the ${paths} paths`;
    const [site = route] = route.split("/");
    return { ...problemOf(subject, `${state}-route`, text, `${state}:${route}`), site };
  };
  return [
    ...(service.failingRoutes?.routes ?? []).map(({ route, percent }) => {
      const detail = `about ${Number(percent.toPrecision(2))}% of its requests get 5xx or no answer`;
      return escalateIf(percent >= outagePercent, "outage", problem(route, "failing", detail));
    }),
    ...(service.slowRoutes?.routes ?? []).map(({ route, boundMs }) => {
      const detail = `more than 5% of its requests get no answer within ${slowThresholdText(boundMs)}`;
      return problem(route, "slow", detail);
    }),
  ];
}

function openPathProblems(view: StoreView): Problem[] {
  return openPaths(routeOwners(view)).flatMap(({ site, text }) => {
    const service = view.byName("service", site.service.name);
    const topic = `open:${routeName(site.route)}`;
    return service ? problemOf(serviceSubject(service), "open-path", text, topic) : [];
  });
}

function proxyProblems(view: StoreView): Problem[] {
  const text = proxyWarnings(view).join("; ");
  if (text === "") return [];
  const proxies = listProxies(view);
  const isDown = proxies.every(({ status }) => status?.ports.length === 0);
  const nodeIds = proxies.flatMap(({ nodeId, status }) => (status?.problems.length ? nodeId : []));
  const problem = withSources(problemOf(swarmSubject, "route", text), nodeIds);
  return [escalateIf(isDown, "outage", problem)];
}

function certificateProblems(
  view: StoreView,
  host: string,
  stack: string,
  nowMs: number,
): Problem[] {
  const state = certificateState(view.get("certificate", host), view.cluster()?.acme, nowMs);
  const subject = { object: "site", objectId: host, name: host, stack };
  if (!state.isProblem) return [];
  const problem = problemOf(subject, "certificate", `site ${host}: ${state.note}`);
  return [escalateIf(nowMs >= timestampMs(state.expiresAt), "outage", problem)];
}
