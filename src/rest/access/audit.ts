import { withDeadline } from "../../base/async/deadline.ts";
import type { Annotations } from "../../gen/skep/Annotations.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import { fromLocal } from "../http/http-error.ts";
import type { Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import type { Caller } from "./caller.ts";
import { Refusal } from "./refusal.ts";
import { levelOf } from "./route-levels.ts";

/** One line of the audit log. */
export interface AuditEntry extends Pick<Caller, "user" | "via" | "from"> {
  readonly action: string;
  readonly name?: string | undefined;
  readonly image?: string | undefined;
  readonly replicas?: number | undefined;
  /** Streams, such as those of pull and exec, are recorded when they have "started". */
  readonly outcome: "done" | "started" | "failed" | "refused";
  readonly status?: number;
  readonly reason?: string;
}

/** Records an entry. It never throws. */
export type Audit = (entry: AuditEntry) => void;

type Subject = Pick<AuditEntry, "name" | "image" | "replicas">;

/** Other parameters, such as the arguments of a build, may hold secrets. */
const shownParameter =
  /^(call|name|fromImage|repo|tag|t|container|path|signal|force|rollback|node|copy|empty|all|dryRun|rotate\w+)$/;
const changesNothing = /\/(resize|wait|dry-run|json)$/;
const lookupMaxMs = 1000;

/** Serves a request, and records it if it is a change, is refused, or reads what only administrators may. */
export async function audited(
  call: { audit: Audit; caller: Caller; route: Route; request: RestRequest; context: RestContext },
  serve: (request: RestRequest) => Promise<Reply>,
): Promise<Reply> {
  const { audit, caller, route, request, context } = call;
  const isNotable =
    ((route.method !== "GET" && route.method !== "HEAD") || levelOf(route) === "admin") &&
    !changesNothing.test(route.pattern);
  const storedName = isNotable ? await nameOfTarget(request, context) : undefined;
  let subject: Subject = {};
  const record = (result: Partial<AuditEntry> & Pick<AuditEntry, "outcome">): void => {
    const { user, via, from } = caller;
    const name = storedName ?? subject.name;
    audit({ user, via, from, action: actionOf(request), ...subject, name, ...result });
  };
  const onJson = (body: unknown): void => {
    if (request.query.get("rollback") !== "previous") subject = subjectOf(body); // A rollback ignores its body.
  };
  const onAction = (query: URLSearchParams): void =>
    record({ action: actionOf({ ...request, query }), outcome: "started" });
  try {
    const reply = await serve({ ...request, onJson, onAction });
    if (isNotable) record(resultOf(reply));
    return reply;
  } catch (error) {
    const { status, message } = fromLocal(error);
    // The messages of other errors are left out, because they may quote the request.
    if (error instanceof Refusal) record({ outcome: "refused", status, reason: message });
    else if (isNotable) record({ outcome: "failed", status });
    throw error;
  }
}

function resultOf(reply: Reply): Pick<AuditEntry, "outcome" | "status"> {
  if (reply.kind === "upgrade" || reply.kind === "stream") return { outcome: "started" };
  return { outcome: reply.status < 400 ? "done" : "failed", status: reply.status };
}

function actionOf({ method, path, query }: RestRequest): string {
  const shown = [...query]
    .filter(([key]) => shownParameter.test(key))
    .map((pair) => pair.join("="));
  return `${method} ${path}${shown.length === 0 ? "" : "?"}${shown.join("&")}`;
}

function subjectOf(body: unknown): Subject {
  try {
    const object = new JsonObject(body);
    const container = object.object("TaskTemplate")?.object("ContainerSpec") ?? object;
    return {
      name: object.text("Name") || undefined,
      image: container.text("Image") || undefined,
      replicas: object.object("Mode")?.object("Replicated")?.optionalInteger("Replicas"),
    };
  } catch {
    return {}; // The route reports what is malformed.
  }
}

// Clients change objects by their IDs, which mean nothing once the objects are removed.
async function nameOfTarget(
  { path, params }: RestRequest,
  { backend, clock }: RestContext,
): Promise<string | undefined> {
  const ref = params["id"];
  if (ref === undefined || !backend.node.swarmState().manager) return undefined;
  const lookup = findName(backend.cluster, path.split("/")[1] ?? "", ref);
  return await withDeadline(clock, lookupMaxMs, "finding a name", lookup).catch(() => undefined);
}

async function findName(
  cluster: ClusterApi,
  list: string,
  ref: string,
): Promise<string | undefined> {
  const nameOf = (object: { spec: { annotations: Annotations | null } | null } | null) =>
    object?.spec?.annotations?.name;
  if (list === "services") return nameOf((await cluster.getService({ ref })).service);
  if (list === "networks") return nameOf((await cluster.getNetwork({ ref })).network);
  if (list === "secrets") return nameOf((await cluster.getSecret({ ref })).secret);
  if (list === "configs") return nameOf((await cluster.getConfig({ ref })).config);
  if (list === "tasks") return (await cluster.getTask({ ref })).task?.serviceAnnotations?.name;
  if (list === "nodes") return (await cluster.getNode({ ref })).node?.description?.hostname;
  return undefined;
}
