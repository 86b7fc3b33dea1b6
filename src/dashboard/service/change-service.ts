import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { UpdateQuery } from "../../client/routes/api.ts";
import { api } from "../api/daemon.ts";

/** Changes the newest spec of a service, which may be newer than the page's. Resolves with the warnings. */
export async function changeService(
  id: string,
  change: (spec: ServiceSpecJson) => ServiceSpecJson,
  query: Partial<UpdateQuery> = {},
): Promise<string[]> {
  const { Spec, Version } = await api.services.inspect(id);
  const { Warnings } = await api.services.update(id, change(Spec), {
    ...query,
    version: Version.Index,
  });
  return Warnings ?? [];
}
