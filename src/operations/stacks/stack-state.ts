import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import type { StackState } from "../../project/specs/stack-state.ts";
import type { OperationSession } from "../session.ts";

/** Fetches the stack's services, and all networks, secrets and configs. */
export async function readState(session: OperationSession, stack: string): Promise<StackState> {
  const { client } = session;
  return {
    services: await listStackServices(session, stack),
    networks: await client.networks.list(),
    secrets: await client.secrets.list(),
    configs: await client.configs.list(),
  };
}

/** The services of a stack, sorted by name. */
export async function listStackServices(
  session: OperationSession,
  stack: string,
): Promise<ServiceJson[]> {
  const filters = encodeFilters({ label: [`${stackLabel}=${stack}`] });
  const services = await session.client.services.list({ filters });
  return services.sort((a, b) => (a.Spec.Name < b.Spec.Name ? -1 : 1));
}

/** The services, secrets, configs and networks of a stack, in the order of removal. */
export async function listStackObjects(session: OperationSession, name: string) {
  const filters = encodeFilters({ label: [`${stackLabel}=${name}`] });
  const { secrets, configs, networks } = session.client;
  const object = (noun: "service" | "secret" | "config" | "network", id: string, name: string) => ({
    noun,
    id,
    name,
  });
  return [
    ...(await listStackServices(session, name)).map(({ ID, Spec }) =>
      object("service", ID, Spec.Name),
    ),
    ...(await secrets.list({ filters })).map(({ ID, Spec }) => object("secret", ID, Spec.Name)),
    ...(await configs.list({ filters })).map(({ ID, Spec }) => object("config", ID, Spec.Name)),
    ...(await networks.list({ filters })).map(({ Id, Name }) => object("network", Id, Name)),
  ];
}

/** The services of a stack, including their status. */
export function listServicesWithStatus(
  { client }: OperationSession,
  stack: string,
): Promise<ServiceJson[]> {
  const filters = encodeFilters({ label: [`${stackLabel}=${stack}`] });
  return client.services.list({ filters, status: true });
}
