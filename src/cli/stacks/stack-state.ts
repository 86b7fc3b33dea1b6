import type { ConfigJson } from "../../api/wire/config.ts";
import type { NetworkJson } from "../../api/wire/network.ts";
import type { SecretJson } from "../../api/wire/secret.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { stackLabel } from "../../project/names.ts";
import type { StackState } from "../../project/specs/stack-state.ts";
import { filterQuery, type Session } from "../session.ts";

/** Requests the state from the daemon. */
export async function readState(session: Session, stack: string): Promise<StackState> {
  const { client } = session;
  return {
    services: await servicesOf(session, stack),
    networks: await client.get<NetworkJson[]>("/networks"),
    secrets: await client.get<SecretJson[]>("/secrets"),
    configs: await client.get<ConfigJson[]>("/configs"),
  };
}

/** The services of a stack, sorted by name. */
export async function servicesOf(session: Session, stack: string): Promise<ServiceJson[]> {
  const filters = filterQuery([], { label: [`${stackLabel}=${stack}`] });
  const services = await session.client.get<ServiceJson[]>("/services", { filters });
  return services.sort((a, b) => (a.Spec.Name < b.Spec.Name ? -1 : 1));
}
