import type { StackDraftJson } from "../../../api/wire/console-stack.ts";

/** Undeployed edits, by page. Held in memory only, since they may contain secrets. */
const drafts = new Map<string, StackDraftJson>();

export function getDraft(page: string): StackDraftJson | undefined {
  return drafts.get(page);
}

/**
 * Saves a draft across page navigation, or discards it if undefined. While any exist, closing the tab asks for
 * confirmation.
 */
export function saveDraft(page: string, draft: StackDraftJson | undefined): void {
  if (draft === undefined) drafts.delete(page);
  else drafts.set(page, draft);
  window.onbeforeunload = drafts.size === 0 ? null : (event) => event.preventDefault();
}

export function newDraft(name: string, text: string): StackDraftJson {
  return { name, text, variables: "", files: {}, prune: false, withRegistryAuth: false };
}
