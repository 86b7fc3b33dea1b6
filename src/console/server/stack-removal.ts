import { ApiError } from "../../client/routes/api-error.ts";
import { removeStack } from "../../operations/stack-removal/remove-stack.ts";
import { checkStackName } from "../../project/names.ts";
import { textField } from "./fields.ts";
import type { JsonCall } from "./route.ts";
import { answersOf } from "./run-operation.ts";

/** Does what `stack rm` does. */
export async function removeNamedStack({ session, body }: JsonCall): Promise<object> {
  const name = checkStackName(textField(body, "name"));
  const { failures } = await removeStack(session, name, answersOf(body));
  if (failures.length > 0) throw new ApiError(409, failures.join("\n"));
  return {};
}
