import type { ProxyJson, RouteCertificateJson, RouteJson } from "../../api/wire/route.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { judge } from "../../cli/rollout/judge.ts";
import type { Health } from "../state/health.ts";

/** Pure: whether visitors of the route are served. A running task is not enough, because it may fail all requests. */
export function routeHealth(
  route: RouteJson,
  proxies: readonly ProxyJson[],
  service?: ServiceJson,
): Health {
  if (route.Problem !== "") return { tone: "bad", text: "not in force" };
  if (!proxies.some(({ Ports }) => Ports.length > 0)) return { tone: "bad", text: "no proxy" };
  if (route.Maintenance) return { tone: "busy", text: "maintenance" };
  if (route.Port === 0) return { tone: "good", text: "redirecting" };
  if (route.ServingTasks === 0) return { tone: "bad", text: "no tasks" };
  if (service && !judge(service).serves) return { tone: "bad", text: "not serving" };
  return { tone: "good", text: "serving" };
}

/** Pure: who has issued the certificate, in the tone of its state. */
export function certificateHealth(certificate: RouteCertificateJson | null): Health {
  if (certificate === null) return { tone: "busy", text: "none yet" };
  const { Issuer, IssuerName, Note, IsProblem } = certificate;
  const text = { cluster: "swarm's CA", acme: IssuerName, secret: `secret ${IssuerName}` }[Issuer];
  return { tone: IsProblem ? "bad" : Note === "" ? "good" : "busy", text };
}
