import type { JournalJson, JournalQuery } from "../../api/wire/history.ts";
import type { Entry } from "../../platform/problems/model/entry.ts";
import { badRequest } from "../http/http-error.ts";
import { queryInteger, queryTimeMs } from "../http/query.ts";
import { ok } from "../http/reply.ts";
import type { RestContext, Route } from "../http/request.ts";
import { NetworkNames } from "../network-names.ts";

const limitDefault = 500;
const limitMax = 5_000;

/** The journal, which is the swarm's history of changes and failures. It is not part of Docker's API. */
export const journalRoute: Route = {
  method: "GET",
  pattern: "/swarm/journal",
  cluster: true,
  async handler({ query }, context) {
    const text = (key: string) => query.get(key) || undefined;
    return ok(
      await readJournal(context, {
        since: (queryTimeMs(query, "since") ?? 0) / 1000,
        until: (queryTimeMs(query, "until") ?? Infinity) / 1000,
        stack: text("stack"),
        service: text("service"),
        node: text("node"),
        volume: text("volume"),
        kind: text("kind"),
        limit: queryInteger(query, "limit", limitDefault),
      }),
    );
  },
};

/** Returns the latest entries that match the query and are visible to the caller. Throws status 400 or 403. */
export async function readJournal(
  { backend, identity }: RestContext,
  query: JournalQuery,
): Promise<JournalJson> {
  const { entryJson, journalKinds, journalKindOf } = await import("./journal/entry-json.ts");
  const { since = 0, until = Infinity, stack, service, node, volume, limit = limitDefault } = query;
  const kinds = query.kind?.split(",") ?? journalKinds;
  if (kinds.some((kind) => !journalKinds.includes(kind)))
    throw badRequest(`invalid kind: use ${journalKinds.join(", ")}`);
  if (limit < 1 || limit > limitMax) throw badRequest(`limit must be from 1 to ${limitMax}`);
  if (since > until) throw badRequest("since must not be later than until");
  const isAdmin = identity?.Rights.includes("admin") === true;
  const isVisible = ({ fact }: Entry) => isAdmin || !(fact.type === "request" && fact.isForAdmins);
  const filter = (entry: Entry) =>
    kinds.includes(journalKindOf(entry.fact) ?? "") &&
    isVisible(entry) &&
    (!node || entry.node === node || formerNodeOf(entry) === node) &&
    (!volume || entry.volume === volume);
  const result = await backend.journal?.()?.search({
    sinceMs: Math.round(since * 1000),
    untilMs: Math.round(until * 1000),
    stack,
    service,
    filter,
    listsRuns: query.kind === "job",
    limit,
  });
  // Stored entries may refer to a network by its id.
  const networkNames = new NetworkNames(backend.cluster);
  const entries = (result?.found ?? []).map(async (series) => {
    const { fact } = series.first;
    if (fact.type !== "request" || !fact.changes) return entryJson(series);
    const changes = await networkNames.inChanges(fact.changes);
    return entryJson({ ...series, first: { ...series.first, fact: { ...fact, changes } } });
  });
  return { Entries: await Promise.all(entries), HasEarlier: result?.hasEarlier ?? false };
}

/** The node that a volume leaves. The entry itself is about the node that gets it. */
function formerNodeOf({ fact }: Entry): string | undefined {
  return fact.type === "transfer" || fact.type === "auto-restore" ? fact.from : undefined;
}
