import type { Command } from "commander";
import { hasAccessLog } from "../../api/syntax/routes/access-log.ts";
import { routesAt } from "../../api/syntax/routes/routes-at.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { ClusterError } from "../../base/errors.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { type LineFlags, printLines, withLogFlags } from "../logs/print-lines.ts";
import { copyLogs } from "../output/logs.ts";
import type { ProjectFlags } from "../project/open-project.ts";
import { fullServiceNames, withScopeFlags } from "../project/short-names.ts";
import type { OpenSession, Session } from "../session.ts";

/** Adds `skep route logs`. */
export function addRouteLogs(route: Command, open: OpenSession): void {
  const command = withLogFlags(route.command("logs"))
    .description("Show the requests that the proxies of all nodes have logged for a service")
    .argument("<route|service>", "a service, or a host or a host and a path that leads to it")
    .action(async (target: string, flags: LineFlags & ProjectFlags) => {
      const session = open();
      const services = await findServices(session, target, flags);
      if (flags.follow) await Promise.all(services.map((each) => printLog(session, each, flags)));
      else for (const service of services) await printLog(session, service, flags);
    });
  withScopeFlags(command);
}

async function findServices(
  session: Session,
  target: string,
  flags: ProjectFlags,
): Promise<ServiceJson[]> {
  const { client } = session;
  const [name = target] = await fullServiceNames(() => session, [target], flags);
  const service = await client.services.inspect(name).catch(ignoring(404));
  if (service) return [service];
  const all = (await client.routes.list()).Routes.map(({ Host, Path, ServiceID }) => ({
    route: { host: Host, path: Path },
    id: ServiceID,
  }));
  const matching = routesAt(all, target);
  const ids = new Set(matching.map(({ id }) => id));
  if (ids.size === 0) {
    const isAddress = /[./]/.test(target);
    const message = `no route or service is named "${isAddress ? target : name}": "skep route ls" lists them`;
    throw new ClusterError("NOT_FOUND", message);
  }
  const others = all.filter((each) => ids.has(each.id) && !matching.includes(each));
  if (others.length > 0) {
    const names = others.map(({ route }) => route.host + route.path).join(", ");
    session.warn(`each service has one access log, so this includes the requests for ${names}`);
  }
  return await Promise.all([...ids].map((id) => client.services.inspect(id)));
}

async function printLog(session: Session, { ID, Spec }: ServiceJson, flags: LineFlags) {
  if (!hasAccessLog(Spec.Labels)) {
    const remedy = `skep service update --access-log on ${Spec.Name}`;
    session.warn(`the access log of ${Spec.Name} is off; turn it on with \`${remedy}\``);
  }
  const source = { kind: "services", id: ID } as const;
  if (flags.format) await printLines(session, { ...source, query: { access: 1 } }, flags);
  else await copyLogs(session, source, { ...flags, merged: true, access: true });
}
