import type { Edit } from "./edit.ts";

/** Undeployed edits, by page. Held in memory only, since they may contain secrets. */
const drafts = new Map<string, Edit>();

export function getDraft(page: string): Edit | undefined {
  return drafts.get(page);
}

/**
 * Saves a draft across page navigation, or discards it if undefined. While any exist, closing the tab asks for
 * confirmation.
 */
export function saveDraft(page: string, draft: Edit | undefined): void {
  if (draft === undefined) drafts.delete(page);
  else drafts.set(page, draft);
  window.onbeforeunload = drafts.size === 0 ? null : (event) => event.preventDefault();
}
