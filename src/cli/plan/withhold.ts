import { privilegeKeys } from "../../api/syntax/privileges/privilege-labels.ts";
import type { WithheldKeysJson } from "../../api/wire/privileges.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { ApiClient } from "../../client/connection/client.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { privilegeSettingsOf, removePrivilege } from "../../project/values/privilege-settings.ts";

type Withheld = WithheldKeysJson["Withheld"];

/** Removes the privileges from the specs of a stack that the cluster would not grant, and returns a warning for each. */
export async function withholdPrivileges(
  client: ApiClient,
  specs: readonly ServiceSpecJson[],
): Promise<string[]> {
  const asking = specs.filter((spec) => keysOf(spec).length > 0);
  const withheld = asking.length === 0 ? [] : await askDaemon(client, asking);
  return withheld.map(({ Service, Key, Option, Reason }) => {
    const container = specs.find(({ Name }) => Name === Service)?.TaskTemplate.ContainerSpec;
    if (container !== undefined) removePrivilege(container, Key, Option);
    return `service ${Service}: ${Key}${Option === undefined ? "" : ` ${Option}`} is ignored: ${Reason}`;
  });
}

async function askDaemon(client: ApiClient, Services: ServiceSpecJson[]): Promise<Withheld> {
  const answer = await client.services.withheld({ Services }).catch(ignoring(404, 405));
  if (answer !== undefined) return answer.Withheld;
  const Reason = "this daemon does not support it for services";
  return Services.flatMap((spec) =>
    keysOf(spec).map((Key) => ({ Service: spec.Name, Key, Reason })),
  );
}

function keysOf({ TaskTemplate }: ServiceSpecJson) {
  const settings = privilegeSettingsOf(TaskTemplate.ContainerSpec);
  return privilegeKeys.filter((key) => key in settings);
}
