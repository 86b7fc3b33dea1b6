import { removeStack } from "../../cli/stack/stack-removal.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import { checkStackName } from "../../project/names.ts";
import { textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";
import { sessionOf } from "./session-of.ts";

/** Does what `stack rm` does. */
export async function removeNamedStack(call: JsonCall): Promise<object> {
  const name = checkStackName(textField(call.body, "name"));
  const problems = await removeStack(sessionOf(call), name, true);
  if (problems.length > 0) throw new ApiError(409, problems.join("\n"));
  return {};
}
