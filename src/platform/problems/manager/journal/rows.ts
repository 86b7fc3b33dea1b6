// Converts journal entries and events to and from table rows. The value is JSON, minus the fields in the row key.

import { crc32 } from "node:zlib";
import { tryJson } from "../../../../base/json-field.ts";
import type { WatchMessage } from "../../../../gen/skep/WatchMessage.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { Row } from "../../../monitoring/manager/history/store/tables.ts";
import type { Entry } from "../../model/entry.ts";
import type { JournalSearch } from "../../model/journal-api.ts";
import type { TieredRow } from "./tiered-table.ts";

/** The key ends with digests of the stack and service, so that a search only reads rows that may match. */
export function entryRow(entry: Entry): TieredRow {
  const { id, atMs, ...rest } = entry;
  const { stack = "", services = [], fact } = rest;
  // A service's errors share one topic even if their texts differ, so that they count as repeats.
  const isError = fact.type === "failure" || (fact.type === "run" && fact.error !== undefined);
  // "*" stands for several services, and matches a search for any service.
  const serviceDigest = services.length > 1 ? "*" : digest(services[0] ?? "");
  return {
    timeMs: atMs,
    id: `${id} ${digest(stack)},${serviceDigest}`,
    value: Buffer.from(JSON.stringify(rest)),
    topic: digest(isError ? `${fact.type} ${services.join()}` : topicOf(entry)),
    weight: weightOf(entry),
  };
}

/** The retention priority of the entry's row. */
function weightOf(entry: Entry): TieredRow["weight"] {
  const { type } = entry.fact;
  if (type === "release-begun" || type === "release-ended") return "always";
  return isRoutine(entry) ? "routine" : "notable";
}

/** Undefined for a damaged row. */
export function entryOf({ timeMs, id, value }: Row): Entry | undefined {
  const rest = tryJson(value.toString()) as Entry | undefined;
  return rest?.fact && { ...rest, id: entryIdOf(id), atMs: timeMs };
}

export function entryIdOf(rowId: string): string {
  return rowId.slice(0, rowId.lastIndexOf(" "));
}

/** Returns a prefilter on row keys for the searched stack and service. It may have false positives. */
export function mayMatch({ stack, service }: JournalSearch): (rowId: string) => boolean {
  const digestPattern = (name: string | undefined) => (name ? digest(name) : "\\w+");
  const pattern = new RegExp(` ${digestPattern(stack)},(\\*|${digestPattern(service)})$`);
  return (rowId) => pattern.test(rowId);
}

/** Whether this kind of entry can occur every minute, automatically or from a script. */
export function isRoutine({ fact }: Entry): boolean {
  if (fact.type === "request") return fact.isAccess === true;
  return ["failure", "run", "autoscale", "problem", "backup"].includes(fact.type);
}

/** The grouping key that an entry shares with its repeats. */
export function topicOf({ fact, services, node, volume, user }: Entry): string {
  // Strip task and container ids, which differ each time.
  const stripIds = (error = "") => error.replaceAll(/[0-9a-z]{25,}/g, "");
  const topic = (...parts: unknown[]) => JSON.stringify([fact.type, services, volume, ...parts]);
  if (fact.type === "failure") return topic(stripIds(fact.cause));
  if (fact.type === "run") return topic(stripIds(fact.error));
  // A series shows the pause of its first backup, so pauses of different lengths are not collapsed.
  if (fact.type === "backup")
    return topic(stripIds(fact.error), Math.ceil(Math.log2(1 + fact.pauseMs / 1_000)));
  // Only the entry for a problem's end has `lastedMs`, so starts and ends get different topics.
  if (fact.type === "problem") return topic(fact.problemId, fact.lastedMs === undefined);
  if (fact.type === "problem-changed") return topic(fact.text);
  if (fact.type === "auto-restore") return topic(node, fact.step);
  if (fact.type === "transfer") return topic(node, fact.kind, stripIds(fact.error));
  return fact.type === "request" ? topic(fact.route, fact.name, fact.details, user) : topic(node);
}

export function eventRow({ time, ...rest }: WatchMessage, key: string): TieredRow {
  const { id, action, attributes } = rest;
  // An update whose only attribute is the object's name.
  const isBareUpdate = action === "update" && Object.keys(attributes).length === 1;
  const isRoutine = isBareUpdate || action === "fail" || "autoscale.reason" in attributes;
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
