import { badRequest } from "../http/http-error.ts";
import { param, type RestRequest } from "../http/request.ts";

/** The stack in the path. Throws status 400. */
export function stackOf(request: RestRequest): string {
  const name = param(request, "name");
  if (/^[a-zA-Z0-9][\w-]{0,62}$/.test(name)) return name;
  throw badRequest(
    `"${name.slice(0, 80)}" cannot be the name of a stack: use up to 63 letters, digits, _ and -`,
  );
}
