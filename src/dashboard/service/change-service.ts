import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { api, type Query } from "../api/client.ts";

/** Changes the newest spec of a service, which may be newer than the page's. */
export async function changeService(
  id: string,
  change: (spec: ServiceSpecJson) => ServiceSpecJson,
  query: Query = {},
): Promise<void> {
  const { Spec, Version } = await api.get<ServiceJson>(`/services/${id}`);
  await api.post(`/services/${id}/update`, change(Spec), { ...query, version: Version.Index });
}
