import { type Masks, masksOf } from "../../api/syntax/variables/mask.ts";
import { withDeadline } from "../../base/async/deadline.ts";
import type { Annotations } from "../../gen/skep/Annotations.ts";
import { specAfterRollback, specOfRevision } from "../../model/specs/revisions.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import { localErrorToHttp } from "../http/http-error.ts";
import type { Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { actionOf, type Subject, subjectOf } from "./audit-texts.ts";
import type { Caller } from "./caller.ts";
import { Refusal } from "./refusal.ts";
import { levelOf } from "./route-levels.ts";

/** One line of the audit log. */
export interface AuditEntry extends Pick<Caller, "user" | "via" | "from">, Subject {
  readonly action: string;
  /** Streams, such as those of pull and exec, are recorded when they have "started". */
  readonly outcome: "done" | "started" | "failed" | "refused";
  readonly status?: number;
  readonly reason?: string;
}

/** Records an entry. It never throws. */
export type Audit = (entry: AuditEntry) => void;

const readOnlyRoutePattern = /\/(resize|wait|dry-run|json|queue)$/;
const lookupMaxMs = 1000;

/** Serves a request, and audits it if it is a write, is refused, or reads a container's files or what needs `admin`. */
export async function serveWithAudit(
  call: { audit: Audit; caller: Caller; route: Route; request: RestRequest; context: RestContext },
  serve: (request: RestRequest) => Promise<Reply>,
): Promise<Reply> {
  const { audit, caller, route, request, context } = call;
  const isWrite = route.method !== "GET" && route.method !== "HEAD";
  const isSensitive = levelOf(route) === "admin" || route.pattern.endsWith("/archive");
  const shouldAudit = (isWrite || isSensitive) && !readOnlyRoutePattern.test(route.pattern);
  // A rollback ignores its body.
  const isRollback =
    route.pattern === "/services/{id}/update" &&
    /^(previous|\d+)$/.test(request.query.get("rollback") ?? "");
  const stored = shouldAudit ? await lookUpSubject(request, isRollback, context) : undefined;
  let subject: Subject = {};
  const entryOf = (result: Partial<AuditEntry> & Pick<AuditEntry, "outcome">): AuditEntry => {
    const { user, via, from } = caller;
    return { user, via, from, action: actionOf(request), ...subject, ...stored, ...result };
  };
  const record = async (result: Parameters<typeof entryOf>[0]) =>
    audit(await maskEntry(entryOf(result), context));
  const onJson = (body: unknown): void => {
    if (!isRollback) subject = subjectOf(route, request.query, body);
  };
  const onAction = (query: URLSearchParams): void =>
    audit(entryOf({ action: actionOf({ ...request, query }), outcome: "started" }));
  try {
    const reply = await serve({ ...request, onJson, onAction });
    if (shouldAudit) await record(resultOf(reply));
    return reply;
  } catch (error) {
    const { status, message } = localErrorToHttp(error);
    // The messages of other errors are left out, because they may quote the request.
    if (error instanceof Refusal) await record({ outcome: "refused", status, reason: message });
    else if (shouldAudit) await record({ outcome: "failed", status });
    throw error;
  }
}

// The value of a stored stack variable may appear in an image name, a build tag or a refusal reason.
async function maskEntry(entry: AuditEntry, context: RestContext): Promise<AuditEntry> {
  const { image, reason, action } = entry;
  // Matches the values of the query parameter `t`, which are the tags of a build.
  const tags = /(?<=[?&]t=)[^&]*/g;
  if (!image && !reason && action.search(tags) < 0) return entry;
  const masks = await loadLogMasks(context);
  return {
    ...entry,
    action: action.replace(tags, masks.data),
    ...(image && { image: masks.data(image) }),
    ...(reason && { reason: masks.message(reason) }),
  };
}

// Never rejects.
async function loadLogMasks({ backend, clock }: RestContext): Promise<Masks> {
  if (!backend.node.swarmState().manager) return masksOf([]);
  const lookup = backend.cluster.listHiddenValues({});
  const hidden = await withDeadline(clock, lookupMaxMs, "finding the stored values", lookup).catch(
    () => undefined,
  );
  return masksOf(hidden?.stacks.flatMap(({ values }) => values) ?? []);
}

function resultOf(reply: Reply): Pick<AuditEntry, "outcome" | "status"> {
  if (reply.kind === "upgrade" || reply.kind === "stream") return { outcome: "started" };
  return { outcome: reply.status < 400 ? "done" : "failed", status: reply.status };
}

// Clients refer to objects by ID, which means nothing once the object is removed, so the name is logged too.
async function lookUpSubject(
  { path, params, query }: RestRequest,
  isRollback: boolean,
  { backend, clock }: RestContext,
): Promise<Subject | undefined> {
  const ref = params["id"];
  if (ref === undefined || !backend.node.swarmState().manager) return undefined;
  const [, collection = ""] = path.split("/");
  const lookup = isRollback
    ? findRestoredSpec(backend.cluster, ref, Number(query.get("rollback")))
    : findName(backend.cluster, collection, ref).then((name) =>
        name === undefined ? {} : { name },
      );
  return await withDeadline(clock, lookupMaxMs, "finding a name", lookup).catch(() => undefined);
}

// `number` is NaN for a rollback that names no revision.
async function findRestoredSpec(
  cluster: ClusterApi,
  ref: string,
  number: number,
): Promise<Subject> {
  const { service } = await cluster.getService({ ref, withRevisions: number > 0 });
  const chosen = service?.revisionHistory?.revisions.some((revision) => revision.number === number);
  const defaultTarget = service && Number.isNaN(number) ? specAfterRollback(service) : null;
  const target = service && chosen ? specOfRevision(service, number) : defaultTarget;
  return {
    name: service?.spec?.annotations?.name,
    image: target?.task?.container?.image,
    replicas: target?.replicated?.replicas,
  };
}

async function findName(
  cluster: ClusterApi,
  collection: string,
  ref: string,
): Promise<string | undefined> {
  const nameOf = (object: { spec: { annotations: Annotations | null } | null } | null) =>
    object?.spec?.annotations?.name;
  if (collection === "services") return nameOf((await cluster.getService({ ref })).service);
  if (collection === "networks") return nameOf((await cluster.getNetwork({ ref })).network);
  if (collection === "secrets") return nameOf((await cluster.getSecret({ ref })).secret);
  if (collection === "configs") return nameOf((await cluster.getConfig({ ref })).config);
  if (collection === "tasks")
    return (await cluster.getTask({ ref })).task?.serviceAnnotations?.name;
  if (collection === "nodes") return (await cluster.getNode({ ref })).node?.description?.hostname;
  return undefined;
}
