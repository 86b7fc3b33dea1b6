import { isDeepStrictEqual } from "node:util";
import type { Route } from "../../../../gen/skep/Route.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { invalid } from "../../../../model/common-checks.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { describeLoop, redirectLoops } from "../../model/redirect-loops.ts";
import { filesOfRoutes } from "../../model/route-options.ts";
import type { OwnedRoute } from "../../model/route-precedence.ts";
import { isSameFile, routeFileProblem } from "./used-files.ts";

/** The limit on secrets and configs in a service's routes, which are all sent to the nodes in one message. */
const filesMax = 50;

/**
 * Throws if the spec's route options cannot take effect. In a dry run, referenced secrets and configs need not exist
 * yet.
 */
export function checkRouteOptions(
  view: StoreView,
  spec: ServiceSpec,
  serviceId: string,
  isDryRun: boolean,
): void {
  const requested = routesIn(spec);
  const subject = `route of service ${spec.annotations?.name}`;
  if (isDeepStrictEqual(requested, routesIn(view.get("service", serviceId)?.spec))) return;
  const files = filesOfRoutes(requested);
  if (files.length > filesMax)
    throw invalid(subject, `name at most ${filesMax} secrets and configs`);
  const problem = isDryRun
    ? undefined
    : files.map((file) => routeFileProblem(view, file)).find(Boolean);
  if (problem) throw invalid(subject, problem);
  if (!requested.some(({ redirectTo }) => redirectTo)) return;
  const others = view
    .servicesWith("routes")
    .filter(({ id, pendingDelete }) => id !== serviceId && !pendingDelete);
  const allRoutes = [...requested, ...others.flatMap((service) => routesIn(service.spec))];
  for (const loop of redirectLoops(allRoutes).values()) {
    if (loop.some((route) => requested.includes(route))) throw invalid(subject, describeLoop(loop));
  }
}

/**
 * Finds route options that have become invalid since they were accepted, for example because another route was removed.
 */
export function optionProblems(view: StoreView, ranked: readonly OwnedRoute[]): Map<Route, string> {
  const routes = ranked.flatMap(({ route, shadowedBy }) => (shadowedBy ? [] : route));
  const problems = new Map(
    [...redirectLoops(routes)].map(([route, loop]) => [route, describeLoop(loop)]),
  );
  for (const file of filesOfRoutes(routes)) {
    const problem = routeFileProblem(view, file);
    if (problem === "") continue;
    const usesFile = (route: Route) =>
      filesOfRoutes([route]).some((candidate) => isSameFile(candidate, file));
    for (const route of routes.filter(usesFile)) problems.set(route, problem);
  }
  return problems;
}

function routesIn(spec: ServiceSpec | null | undefined): readonly Route[] {
  return routesOf(spec?.annotations?.labels);
}
