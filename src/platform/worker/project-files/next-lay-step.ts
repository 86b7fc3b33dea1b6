import type { Entry } from "../../../api/syntax/project-files/archive.ts";
import type { Found } from "./entry-files.ts";

/** An entry as the project had it at the last deploy. */
export type Laid = Pick<Entry, "type" | "mode" | "content" | "isLocal">;

/** In a "conflict", both the project and a task have changed the path. */
export type LayStep = "none" | "write" | "chmod" | "remove" | "conflict";

export function hasChanged(wanted: Laid, laid: Laid | undefined): boolean {
  return !isSame(wanted, laid) || wanted.mode !== laid?.mode;
}

/** Pure: what to do at a path whose entry the project has changed, added or removed. */
export function nextLayStep(
  wanted: Laid | undefined,
  laid: Laid | undefined,
  found: Found | undefined,
): LayStep {
  if (wanted === undefined)
    return found && isSame(found, laid) && !laid?.isLocal ? "remove" : "none";
  if (found === undefined) return "write";
  if (found.type === wanted.type && (isSame(wanted, found) || isSame(wanted, laid)))
    return found.type === "link" ? "none" : "chmod";
  return isSame(found, laid) && !found.hasEntries ? "write" : "conflict";
}

function isSame(a: Laid | Found, b: Laid | Found | undefined): boolean {
  return a.type === b?.type && a.content === b.content;
}
