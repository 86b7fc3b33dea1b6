import type { ProblemJson } from "../../../api/wire/problem.ts";
import type { ProxyJson, RouteCertificateJson, RouteJson } from "../../../api/wire/route.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import type { Health } from "../state/health.ts";
import { withProblems } from "../state/problems.ts";

/** Whether a route is serving clients. A running task is not enough, because it may fail every request. */
export function routeHealth(
  route: RouteJson,
  proxies: readonly ProxyJson[],
  service?: ServiceJson,
  problems: readonly ProblemJson[] = [],
): Health {
  if (route.Problem !== "") return { tone: "bad", text: "not in force" };
  if (!proxies.some(({ Ports }) => Ports.length > 0)) return { tone: "bad", text: "no proxy" };
  if (route.Maintenance) return { tone: "busy", text: "maintenance" };
  if (route.Port === 0) return { tone: "good", text: "redirecting" };
  if (route.ServingTasks === 0) return { tone: "bad", text: "no tasks" };
  if (route.OnDownNodes) return { tone: "busy", text: "serving from a down node" };
  if (service?.Standing?.Serves === false) return { tone: "bad", text: "not serving" };
  return withProblems(
    { tone: "good", text: "serving" },
    problems.filter((problem) => concernsRoute(problem, route)),
  );
}

/** Whether a problem concerns one of the routes, their services, or the proxies. */
export function concernsRoutes(problem: ProblemJson, routes: readonly RouteJson[]): boolean {
  if (problem.Object === "swarm") return ["route", "certificate", "address"].includes(problem.Kind);
  return routes.some(
    (route) => problem.ObjectID === route.ServiceID || concernsRoute(problem, route),
  );
}

/** The certificate's issuer, with a tone that reflects the certificate's state. */
export function certificateHealth(certificate: RouteCertificateJson | null): Health {
  if (certificate === null) return { tone: "busy", text: "none yet" };
  const { Issuer, IssuerName, Note, IsProblem } = certificate;
  const text = { cluster: "swarm's CA", acme: IssuerName, secret: `secret ${IssuerName}` }[Issuer];
  if (IsProblem) return { tone: "bad", text };
  return { tone: Note === "" ? "good" : "busy", text };
}

// Traffic problems are reported on the route's service, with the route at the end of the problem ID.
function concernsRoute(
  { Object: object, ID, Name }: ProblemJson,
  { Host, Path }: RouteJson,
): boolean {
  return object === "site" ? Name === Host : ID.endsWith(`:${Host}${Path}`);
}
