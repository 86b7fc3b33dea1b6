import type { Entry } from "../../api/syntax/project-files/archive.ts";
import type { Found } from "./entry-files.ts";

/** An entry as the project had it at the last deploy. */
export type Laid = Pick<Entry, "type" | "mode" | "content" | "isLocal">;

/** "set-aside" writes the project's entry, and keeps what a task wrote under another name. "yield" leaves that in place. */
export type LayStep = "none" | "write" | "chmod" | "remove" | "set-aside" | "yield";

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
  if (isSame(found, laid)) return found.type === "folder" ? "set-aside" : "write";
  // Programs rewrite their settings, which the project must still be able to change. Anything else may be a database.
  return found.type === "file" && !found.isBinary && !wanted.isLocal ? "set-aside" : "yield";
}

function isSame(a: Laid | Found, b: Laid | Found | undefined): boolean {
  return a.type === b?.type && a.content === b.content;
}
