import { privilegeKeys } from "../../api/syntax/privileges/privilege-labels.ts";
import type { WithheldKeysJson } from "../../api/wire/privileges.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { privilegeSettingsOf, removePrivilege } from "../../project/values/privilege-settings.ts";

type Withheld = WithheldKeysJson["Withheld"];

/** Strips privileges that the cluster would not grant from `specs`, in place. Returns a warning for each. */
export async function withholdPrivileges(
  client: ApiClient,
  specs: readonly ServiceSpecJson[],
): Promise<string[]> {
  const privileged = specs.filter((spec) => privilegeKeysOf(spec).length > 0);
  const withheld = privileged.length === 0 ? [] : await fetchWithheld(client, privileged);
  return withheld.map(({ Service, Key, Option, Reason }) => {
    const container = specs.find(({ Name }) => Name === Service)?.TaskTemplate.ContainerSpec;
    if (container !== undefined) removePrivilege(container, Key, Option);
    return `service ${Service}: ${Key}${Option === undefined ? "" : ` ${Option}`} is ignored: ${Reason}`;
  });
}

async function fetchWithheld(client: ApiClient, Services: ServiceSpecJson[]): Promise<Withheld> {
  const response = await client.services.withheld({ Services }).catch(ignoring(404, 405));
  if (response !== undefined) return response.Withheld;
  const Reason = "this daemon does not support it for services";
  return Services.flatMap((spec) =>
    privilegeKeysOf(spec).map((Key) => ({ Service: spec.Name, Key, Reason })),
  );
}

function privilegeKeysOf({ TaskTemplate }: ServiceSpecJson) {
  const settings = privilegeSettingsOf(TaskTemplate.ContainerSpec);
  return privilegeKeys.filter((key) => key in settings);
}
