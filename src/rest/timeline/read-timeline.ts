import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { JournalEntryJson, TimelineJson } from "../../api/wire/history.ts";
import { isClusterError } from "../../base/errors.ts";
import { readCurves } from "../history/read-curves.ts";
import { readJournal } from "../history/read-journal.ts";
import { notFound } from "../http/http-error.ts";
import type { RestContext } from "../http/request.ts";
import { type Figures, type ReadPage, readFigures, type TimelineQuery } from "./read-figures.ts";
import type { Scope } from "./scope.ts";

const unusualMax = 200;

/** The journal and the unusual figures that the caller may see. Throws status 403 or 404. */
export async function readTimeline(
  context: RestContext,
  query: TimelineQuery,
  signal: AbortSignal,
): Promise<TimelineJson> {
  const read: ReadPage = async (page) => {
    signal.throwIfAborted();
    return await readCurves(context, page);
  };
  const own = await readJournal(context, query);
  const figures = await readFigures(read, query);
  const { stepSeconds, unusual, gaps, isScopeKnown } = figures;
  if (!isScopeKnown && own.Entries.length === 0) {
    const names = await lookUp(context, query);
    if (names.service !== query.service || names.node !== query.node)
      return await readTimeline(context, { ...query, ...names }, signal);
  }
  const around = await entriesAround(context, query, figures);
  return {
    Entries: [...own.Entries, ...around].sort((a, b) => a.Time - b.Time),
    HasEarlier: own.HasEarlier,
    StepSeconds: stepSeconds,
    Unusual: unusual.slice(0, unusualMax).sort((a, b) => a.From - b.From),
    OmittedUnusual: Math.max(0, unusual.length - unusualMax),
    Gaps: gaps,
  };
}

/** For a service or stack, what happened to its nodes. For a node, the changes of its services. */
async function entriesAround(
  context: RestContext,
  { since, until, stack, service, node }: TimelineQuery,
  { nodes, services }: Figures,
): Promise<JournalEntryJson[]> {
  const read = async (kind: string) => (await readJournal(context, { since, until, kind })).Entries;
  if (stack || service)
    return (await read("node,election,problem")).filter(
      ({ Kind, Node, Stack, Services }) =>
        !Stack && Services.length === 0 && (Kind === "election" || nodes.has(Node)),
    );
  if (!node) return [];
  return (await read("release,change")).filter(
    ({ Node, Services }) => !Node && Services.some((name) => services.has(name)),
  );
}

// An empty timeline would say of a mistyped name, or of an ID, that nothing has happened.
async function lookUp(context: RestContext, { stack, service, node }: Scope): Promise<Scope> {
  const { cluster } = context.backend;
  const refuse = (kind: string, name: string): never => {
    throw notFound(
      `there is no ${kind} ${name}, and none was recorded in that time; "skep ${kind} ls" lists them`,
    );
  };
  const explain = (kind: string, name: string) => (error: unknown) =>
    isClusterError(error, "NOT_FOUND") ? refuse(kind, name) : Promise.reject(error);
  const filters = { labels: [`${stackLabel}=${stack}`] };
  if (stack && (await cluster.listServices({ filters })).services.length === 0)
    refuse("stack", stack);
  const found = {
    ...(service && (await cluster.getService({ ref: service }).catch(explain("service", service)))),
    ...(node && (await cluster.getNode({ ref: node }).catch(explain("node", node)))),
  };
  return {
    stack,
    service: found.service?.spec?.annotations?.name || service,
    node: found.node?.description?.hostname || node,
  };
}
