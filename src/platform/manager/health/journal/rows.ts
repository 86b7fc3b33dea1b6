// The stored form of entries and events: JSON, without what the row's key says.

import { crc32 } from "node:zlib";
import { tryJson } from "../../../../base/json-field.ts";
import type { WatchMessage } from "../../../../gen/skep/WatchMessage.ts";
import type { Entry } from "../../../../model/journal/entry.ts";
import type { JournalSearch } from "../../../../model/journal/journal-api.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { Row } from "../../monitoring/history/record/tables.ts";
import type { Item } from "./shelf.ts";

/** Pure. The key ends with digests of the stack and the service, so that a search reads only the rows that may match. */
export function entryRow(entry: Entry): Item {
  const { id, atMs, ...rest } = entry;
  const { stack = "", services = [], fact } = rest;
  const isKept = fact.type === "release-begun" || fact.type === "release-ended";
  // Errors that differ each time are repetitions too.
  const isError = fact.type === "failure" || (fact.type === "run" && fact.error !== undefined);
  return {
    timeMs: atMs,
    id: `${id} ${digest(stack)},${services.length > 1 ? "*" : digest(services[0] ?? "")}`,
    value: Buffer.from(JSON.stringify(rest)),
    topic: digest(isError ? `${fact.type} ${services.join()}` : topicOf(entry)),
    weight: isKept ? "always" : isRoutine(entry) ? "routine" : "notable",
  };
}

/** Undefined for a damaged row. */
export function entryOf({ timeMs, id, value }: Row): Entry | undefined {
  const rest = tryJson(value.toString()) as Entry | undefined;
  return rest?.fact && { ...rest, id: entryIdOf(id), atMs: timeMs };
}

export function entryIdOf(rowId: string): string {
  return rowId.slice(0, rowId.lastIndexOf(" "));
}

/** Pure: tells by the key of a row whether its entry may be about this stack and service. */
export function mayMatch({ stack, service }: JournalSearch): (rowId: string) => boolean {
  const form = new RegExp(
    ` ${stack ? digest(stack) : "\\w+"},(\\*|${service ? digest(service) : "\\w+"})$`,
  );
  return (rowId) => form.test(rowId);
}

/** Whether this may happen every minute, by itself or by a script. */
export function isRoutine({ fact }: Entry): boolean {
  if (fact.type === "request") return fact.isAccess === true;
  return ["failure", "run", "autoscale", "problem"].includes(fact.type);
}

/** Pure: what an entry has in common with its repetitions. */
export function topicOf({ fact, services, node, volume, user }: Entry): string {
  // Errors name the ids of tasks and containers, which differ each time.
  const plain = (error = "") => error.replaceAll(/[0-9a-z]{25,}/g, "");
  const topic = (...parts: unknown[]) => JSON.stringify([fact.type, services, volume, ...parts]);
  if (fact.type === "failure") return topic(plain(fact.cause));
  if (fact.type === "run") return topic(plain(fact.error));
  if (fact.type === "problem") return topic(fact.problemId, fact.lastedMs === undefined);
  return fact.type === "request" ? topic(fact.route, fact.name, fact.details, user) : topic(node);
}

export function eventRow({ time, ...rest }: WatchMessage, key: string): Item {
  const { id, action, attributes } = rest;
  const saysLittle = action === "update" && Object.keys(attributes).length === 1;
  const isRoutine = saysLittle || action === "fail" || "autoscale.reason" in attributes;
  const weight = isRoutine ? "routine" : "notable";
  return {
    timeMs: timestampMs(time),
    id: key,
    value: Buffer.from(JSON.stringify(rest)),
    topic: digest(id + action + weight),
    weight,
  };
}

/** Undefined for a damaged row. */
export function eventOf({ timeMs, value }: Row): WatchMessage | undefined {
  const rest = tryJson(value.toString()) as WatchMessage | undefined;
  return rest?.attributes && { ...rest, time: toTimestamp(timeMs) };
}

function digest(text: string): string {
  return crc32(text).toString(36);
}
