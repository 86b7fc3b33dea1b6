import type { RestRequest, Route } from "../http/request.ts";
import { type JsonObject, peek } from "../translate/fields/json-object.ts";

/** What a request is about, for the audit log. */
export interface Subject {
  readonly name?: string | undefined;
  readonly image?: string | undefined;
  readonly replicas?: number | undefined;
}

/** Other parameters, such as the arguments of a build, may hold secrets. */
const shownParameters = [
  ..."call name names fromImage repo tag t platform container path port action signal force v".split(
    " ",
  ),
  ..."rollback to stack node copy at empty alone stale all dryRun".split(" "),
  ..."rotateWorkerToken rotateManagerToken rotateManagerUnlockKey".split(" "),
];
/** Routes read only the first value of the others. */
const repeatedParameters = ["t", "names"];
const repetitionsMax = 100;
/** The path and each value are cut by themselves, so that a long one cannot push others out of the line. */
const partLengthMax = 500;

/** Pure: the method, the path, and the parameters that say what a request does. */
export function actionOf({
  method,
  path,
  query,
}: Pick<RestRequest, "method" | "path" | "query">): string {
  const shown = [...new Set(query.keys())]
    .filter((key) => shownParameters.includes(key))
    .flatMap((key) =>
      query
        .getAll(key)
        .slice(0, repeatedParameters.includes(key) ? repetitionsMax : 1)
        .map((value) => `${key}=${cut(value).replace(/[%&]/g, encodeURIComponent)}`),
    );
  return `${method} ${cut(path)}${shown.length === 0 ? "" : "?"}${shown.join("&")}`;
}

/** Pure: reads the fields of a body that its route reads, and no others. */
export function subjectOf({ pattern }: Route, query: URLSearchParams, body: unknown): Subject {
  const text = (read: (object: JsonObject) => string | undefined) => peek(body, read) || undefined;
  if (pattern === "/containers/create") {
    return { name: query.get("name") || undefined, image: text((one) => one.text("Image")) };
  }
  if (pattern === "/tasks/{id}/debug") return { image: text((one) => one.text("Image")) };
  const name = text((one) => one.text("Name"));
  if (pattern !== "/services/create" && pattern !== "/services/{id}/update") return { name };
  return {
    name,
    image: text((one) => one.object("TaskTemplate")?.object("ContainerSpec")?.text("Image")),
    replicas: peek(body, (one) =>
      one.object("Mode")?.object("Replicated")?.optionalInteger("Replicas"),
    ),
  };
}

function cut(text: string): string {
  return text.length > partLengthMax ? `${text.slice(0, partLengthMax)}…` : text;
}
