import type { ServiceSpecJson } from "../../../api/wire/service.ts";
import type { UpdateQuery } from "../../../client/routes/api.ts";
import type { RequestExtras } from "../../../client/routes/caller.ts";
import { api } from "../api/daemon.ts";

/** Updates a service from a freshly read spec, since the page's copy may be stale. Resolves with the warnings. */
export async function changeService(
  id: string,
  change: (spec: ServiceSpecJson) => ServiceSpecJson,
  query: Partial<UpdateQuery> & RequestExtras = {},
): Promise<string[]> {
  const { Spec, Version } = await api.services.inspect(id);
  const { Warnings } = await api.services.update(id, change(Spec), {
    ...query,
    version: Version.Index,
  });
  return Warnings ?? [];
}
