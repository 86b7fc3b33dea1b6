import { privilegesDryRunPath, type WithheldKeysJson } from "../../api/wire/privileges.ts";
import { defined } from "../../base/defined.ts";
import { specName } from "../../model/object-name.ts";
import { withheldKeys } from "../../model/withheld-keys.ts";
import { readJson } from "../http/body.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { noFilters } from "../translate/cluster/list-filters.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { readServiceSpec } from "../translate/services/service-spec.ts";
import { withPlainErrors } from "./plain-errors.ts";

/** Tells `stack deploy` which privileges of its services this cluster would not grant. */
export const privilegeRoutes: readonly Route[] = [
  {
    method: "POST",
    pattern: privilegesDryRunPath,
    handler: withPlainErrors(listWithheld),
    cluster: true,
  },
];

async function listWithheld(
  request: RestRequest,
  { backend, identity }: RestContext,
): Promise<Reply> {
  const specs = new JsonObject(await readJson(request)).list("Services", (json) =>
    readServiceSpec(json),
  );
  const { nodes } = await backend.cluster.listNodes({ filters: noFilters });
  const { services } = await backend.cluster.listServices({ filters: noFilters });
  const { volumes } = await backend.cluster.listVolumes({ ref: "" });
  const byName = new Map(services.map(({ spec }) => [spec?.annotations?.name, spec]));
  const isAdmin = identity?.Rights.includes("admin") ?? true;
  const response: WithheldKeysJson = {
    Withheld: specs.flatMap((spec) => {
      const Service = specName(spec);
      const keys = withheldKeys({ spec, present: byName.get(Service), nodes, volumes, isAdmin });
      return keys.map(({ key, option, reason }) => ({
        Service,
        Key: key,
        ...defined({ Option: option }),
        Reason: reason,
      }));
    }),
  };
  return ok(response);
}
