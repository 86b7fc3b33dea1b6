import { isUserName, userNameRule } from "../../api/wire/access.ts";
import { invalid } from "../../project/values/values.ts";

/** Throws INVALID_ARGUMENT for a name that the access file cannot hold. */
export function checkUserName(flag: string, name: string): string {
  if (!isUserName(name)) throw invalid(flag, name, `a name of ${userNameRule}`);
  return name;
}
