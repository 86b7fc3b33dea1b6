import type { ServiceJson, ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import type { Intent } from "./oracle.ts";
import { dataFolder } from "./project.ts";
import type { Change, Client, Reaction } from "./scenario.ts";
import { host, type ServiceState, stateIn, withState } from "./state.ts";
import type { Offer, Send, Team } from "./team.ts";

// The changes that people make to one service, without a compose file.

type Update = Extract<
  Change,
  { kind: "route" | "image" | "scale" | "service rollback" | "mount" | "rm" }
>;

interface Write {
  readonly client: Client;
  readonly intent: Intent;
  /** The command of `skep`, without the name of the service. */
  readonly line: string;
  /** What the other clients send. Undefined is a removal. */
  readonly spec: ServiceSpecJson | undefined;
}

export async function updateService(team: Team, action: Update & Reaction): Promise<void> {
  const hasSite = (name: string) => team.state[name]?.routes.some(isSiteRoute);
  const front = ["web", "api"].find(hasSite) ?? "web";
  const name = { route: front, rm: front, mount: "db" }[action.kind as string] ?? "web";
  const [service, current] = [team.serviceNamed(name), team.state[name]];
  const write = service && current && writeOf(team, action, service, name, current);
  if (!write) return;
  const { client, intent, line, spec } = write;
  const query = intent.isRollback ? "&rollback=previous" : "";
  const refusesNotices = client !== "docker" && !["scale", "rm"].includes(action.kind);
  const send: Send = async (offer) => {
    if (client === "skep") return await team.skep("owner", `${line} shop_${name}`, offer);
    if (client === "docker") return await sendAsDocker(team, service, spec, offer, query);
    const body = {
      id: service.ID,
      image: intent.services[name]?.image,
      mayBeUnknown: true,
      replicas: spec?.Mode.Replicated?.Replicas,
    };
    const change = action.kind.replace("service ", "");
    const reply = await team.clients.changeService(change, body, offer.names);
    return { reply, answers: { valid: offer.names } };
  };
  const isStrict = refusesNotices && team.project.onUndo === "refuse";
  await team.attempt(client, { ...intent, refusesNotices: isStrict }, action, send);
}

/** Updates or removes a service, with the answers in its label or in a header. */
export async function sendAsDocker(
  team: Team,
  service: ServiceJson,
  spec: ServiceSpecJson | undefined,
  { names, isWritten }: Offer,
  query = "",
): ReturnType<Send> {
  const answers = { valid: names };
  if (spec === undefined) {
    const path = `/services/${service.ID}`;
    return { reply: await team.clients.docker("DELETE", path, undefined, names), answers };
  }
  // The spec of a rollback is ignored, and so is its label.
  const usesLabel = isWritten && names.length > 0 && query === "";
  const label = usesLabel && { "skep.accept": names.map((name) => team.entryFor(name)).join(",") };
  const body = { ...spec, Labels: { ...spec.Labels, ...label } };
  const path = updatePath(team, service) + query;
  if (!label && spec.Labels["skep.accept"]) team.events.push("label has stayed");
  return { reply: await team.clients.docker("POST", path, body, label ? [] : names), answers };
}

function updatePath(team: Team, { ID }: ServiceJson): string {
  const version = team.services.find((service) => service.ID === ID)?.Version.Index;
  return `/services/${ID}/update?version=${version}`;
}

function writeOf(
  team: Team,
  action: Update,
  { Spec, PreviousSpec }: ServiceJson,
  name: string,
  current: ServiceState,
): Write | undefined {
  const to = (client: Client, line: string, change: Partial<ServiceState>): Write => {
    const wanted = { ...current, ...change };
    return {
      client,
      line,
      intent: { services: { [name]: wanted } },
      spec: withState(Spec, wanted),
    };
  };
  switch (action.kind) {
    case "image": {
      const image = `shop:${team.nextNumber()}`;
      return to(action.client, `service update --image ${image}`, { image });
    }
    case "scale": {
      const Replicas = team.nextNumber() % 3;
      const spec = { ...Spec, Mode: { Replicated: { Replicas } } };
      return { ...to(action.client, `service update --replicas ${Replicas}`, {}), spec };
    }
    case "route": {
      const [route, others] = [
        `${host}:80${action.options}`,
        current.routes.filter((text) => !isSiteRoute(text)),
      ];
      if (action.via === "--route-add") {
        const routes = [route + keptOptions(current, action.options), ...others];
        return to("skep", `service update --route-add ${route}`, { routes });
      }
      const routes = [route, ...others];
      const line = `service update --label-add skep.routes=${routes.join(";")}`;
      return to(action.via === "docker" ? "docker" : "skep", line, { routes });
    }
    case "mount": {
      const volume = current.volume === "shop_data" ? "shop_pgdata" : "shop_data";
      const line = `service update --mount-add type=volume,src=${volume},dst=${dataFolder}`;
      return to(action.client, line, { volume });
    }
    case "rm": {
      const intent = { services: { [name]: undefined } };
      return { client: action.client, line: "service rm", intent, spec: undefined };
    }
    case "service rollback": {
      if (!PreviousSpec) return undefined;
      const intent = { services: stateIn([{ Spec: PreviousSpec }]), isRollback: true };
      return { client: action.client, line: "service rollback", intent, spec: Spec };
    }
  }
}

// The protections of the site's route that `options` does not name.
function keptOptions({ routes }: ServiceState, options: string): string {
  const protections = routes.find(isSiteRoute)?.match(/,(login|allow)=[^,]+/g) ?? [];
  return protections.filter((text) => !options.includes(text.replace(/=.*/, "="))).join("");
}

function isSiteRoute(route: string): boolean {
  return route.startsWith(`${host}:`);
}
