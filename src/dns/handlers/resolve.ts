import { answerFromZone, asksSingleLabelAddress, isInternalOnly } from "../records.ts";
import { truncate } from "../truncate.ts";
import { type Query, responseCodes, withoutNameError, writeAnswer, writeError } from "../wire.ts";
import type { Zone } from "../zone.ts";

const internetClass = 1;
const anyClass = 255;
const queryOpcode = 0;

/** Answers a query without outside servers. Undefined if the query must be forwarded. */
export function resolveLocally(
  query: Query,
  zone: Zone,
  rotation: number,
  bytesMax: number,
  forwardsFromHost = true,
): Buffer | undefined {
  const emptyResponse = (code: number) => writeError(query, code);
  if (query.opcode !== queryOpcode) return emptyResponse(responseCodes.notImplemented);
  if ((query.edns?.version ?? 0) > 0) return emptyResponse(responseCodes.badVersion);
  const answer = isInternetClass(query) ? answerFromZone(query, zone, rotation) : undefined;
  if (answer !== undefined) return truncate(writeAnswer(query, answer), query, bytesMax);
  // A container that is only on internal networks must not reach the outside, not even through DNS. Forwarding from
  // inside its sandbox is safe, because the same isolation applies.
  if (forwardsFromHost && isInternalOnly(zone))
    return emptyResponse(isInZone(query, zone) ? responseCodes.noError : responseCodes.nameError);
  // The client has already tried its search domains. As with Docker, the bare name gets an empty answer, since NXDOMAIN
  // for "com" would deny all names below it (RFC 8020).
  if (zone.searchesFirst && asksSingleLabelAddress(query))
    return emptyResponse(responseCodes.noError);
  return undefined;
}

/** The client's response to a forwarded query. `upstream` is undefined if no server has responded. */
export function relayResponse(query: Query, zone: Zone, upstream: Buffer | undefined): Buffer {
  // NXDOMAIN for one type of a name in the zone would make a caching client forget the name's addresses too.
  if (upstream !== undefined) return isInZone(query, zone) ? withoutNameError(upstream) : upstream;
  // A single-label name most likely refers to a container, and its absence is known even without upstream servers.
  const isUnknown = asksSingleLabelAddress(query);
  return writeError(query, isUnknown ? responseCodes.nameError : responseCodes.serverFailure);
}

function isInternetClass(query: Query): boolean {
  return query.class === internetClass || query.class === anyClass;
}

function isInZone(query: Query, zone: Zone): boolean {
  return isInternetClass(query) && zone.lookup(query.name.toLowerCase()) !== undefined;
}
