import { stackLabel } from "../../api/syntax/stack-label.ts";
import { field } from "../../base/json-field.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { rollbackChanges } from "../../operations/services/rollback-preview.ts";
import { readMask } from "../../operations/stacks/stored-values.ts";
import { countField, textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";

/** The fields that a rollback of the service `id` would change, as `stack diff` prints them. `to` names a revision. */
export async function rollbackDiff({
  client,
  body,
}: Pick<JsonCall, "client" | "body">): Promise<string> {
  const service = await client.services.inspect(textField(body, "id"));
  const to = field(body, "to") === undefined ? undefined : countField(body, "to");
  const revisions = to === undefined ? [] : await client.services.revisions(service.ID);
  const chosen = revisions.find((revision) => revision.Number === to)?.Spec;
  if (to !== undefined && !chosen)
    throw new ApiError(404, `Revision ${to} is gone, or you may not restore it.`);
  const diff = (await rollbackChanges(client, service, chosen)).join("\n");
  const stack = service.Spec.Labels[stackLabel];
  if (!stack) return diff;
  const redact = await readMask({ client }, stack);
  return redact(diff);
}
