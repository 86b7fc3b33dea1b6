import { queryParameters } from "../../../api/fields/query-parameters.ts";
import { admitFields } from "./admit-fields.ts";

/** Like `admitFields`, for the query of a route such as "POST /build". */
export function admitQuery(route: string, query: Iterable<readonly [string, string]>): string[] {
  const parameters = queryParameters.get(route);
  return parameters === undefined ? [] : admitFields(parameters, Object.fromEntries(query));
}
