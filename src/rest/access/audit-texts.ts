import type { RestRequest, Route } from "../http/request.ts";
import { type JsonObject, peek } from "../translate/fields/json-object.ts";

/** What a request is about, for the audit log. */
export interface Subject {
  readonly name?: string | undefined;
  readonly image?: string | undefined;
  readonly replicas?: number | undefined;
}

/** The query parameters that are logged. Others, such as build arguments, may hold secrets. */
const loggedParameters = [
  ..."call name names fromImage repo tag t platform container path port action signal force v".split(
    " ",
  ),
  ..."rollback to stack node copy at empty alone allowMetadataLoss stale all dryRun".split(" "),
  ..."giveUpHost rotateWorkerToken rotateManagerToken rotateManagerUnlockKey".split(" "),
];
/** Parameters that may repeat. For all other parameters, routes read only the first value. */
const repeatedParameters = ["t", "names"];
const repetitionsMax = 100;
/**
 * The path and each value are truncated separately, so that one long value cannot push the rest out of the log line.
 */
const partLengthMax = 500;

/** Formats the method, the path and the loggable parameters of a request. */
export function actionOf({
  method,
  path,
  query,
}: Pick<RestRequest, "method" | "path" | "query">): string {
  const shown = [...new Set(query.keys())]
    .filter((key) => loggedParameters.includes(key))
    .flatMap((key) =>
      query
        .getAll(key)
        .slice(0, repeatedParameters.includes(key) ? repetitionsMax : 1)
        .map((value) => `${key}=${truncate(value).replace(/[%&]/g, encodeURIComponent)}`),
    );
  return `${method} ${truncate(path)}${shown.length === 0 ? "" : "?"}${shown.join("&")}`;
}

/** Extracts the name, image and replica count from a body. Only fields that the route itself uses are read. */
export function subjectOf({ pattern }: Route, query: URLSearchParams, body: unknown): Subject {
  const text = (read: (object: JsonObject) => string | undefined) => peek(body, read) || undefined;
  if (pattern === "/containers/create") {
    return { name: query.get("name") || undefined, image: text((json) => json.text("Image")) };
  }
  if (pattern === "/tasks/{id}/debug") return { image: text((json) => json.text("Image")) };
  const name = text((json) => json.text("Name"));
  if (pattern !== "/services/create" && pattern !== "/services/{id}/update") return { name };
  return {
    name,
    image: text((json) => json.object("TaskTemplate")?.object("ContainerSpec")?.text("Image")),
    replicas: peek(body, (json) =>
      json.object("Mode")?.object("Replicated")?.optionalInteger("Replicas"),
    ),
  };
}

function truncate(text: string): string {
  return text.length > partLengthMax ? `${text.slice(0, partLengthMax)}…` : text;
}
