import { field } from "../../base/json-field.ts";
import { updatedSpec } from "../../cli/service/update-spec.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { pinImage } from "../../operations/plan/pin-image.ts";
import { textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";
import { sessionOf } from "./session-of.ts";

/**
 * Changes the image of service `id`, and resolves with the warnings. An image that cannot be found is rejected unless
 * `mayBeUnknown` is set, because a typo would stop running tasks.
 */
export async function changeImage(call: JsonCall): Promise<string[]> {
  const { client, body } = call;
  const image = textField(body, "image");
  // Check only that the name is safe in a URL path. The daemon validates the rest.
  if (!/^[\w[][\w.:/@[\]-]{0,511}$/.test(image) || image.includes("..")) {
    const text = JSON.stringify(image.slice(0, 80));
    throw new ApiError(400, `${text} is not the name of an image, such as nginx:1.27.`);
  }
  const warnings: string[] = [];
  const session = sessionOf(call, (line) => warnings.push(line));
  const { ID, Spec, Version } = await session.client.services.inspect(textField(body, "id"));
  const auth = await registryAuthHeaders(image);
  const spec = await pinImage(session, updatedSpec(Spec, { image }), auth);
  // `pinImage` only warns if the lookup fails. The warning ends with the reason in parentheses.
  const [warning] = warnings;
  if (warning !== undefined && field(body, "mayBeUnknown") !== true) {
    const reason = /\((.*)\)$/s.exec(warning)?.[1] ?? warning;
    throw new ApiError(400, `Nothing was changed, because the image cannot be found: ${reason}`);
  }
  const { Warnings } = await client.services.update(ID, spec, {
    version: Version.Index,
    registryAuthFrom: "spec",
    headers: field(body, "withRegistryAuth") === true ? auth : {},
  });
  return Warnings ?? [];
}
