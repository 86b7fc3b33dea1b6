import type { StackDraftJson } from "../../api/wire/console-stack.ts";

/** Drafts with changes that are not deployed, by page. They may hold secrets, so the browser does not store them. */
const drafts = new Map<string, StackDraftJson>();

export function keptDraft(page: string): StackDraftJson | undefined {
  return drafts.get(page);
}

/** Keeps a draft while the user looks at other pages, or forgets it. The browser asks before it closes a draft. */
export function keepDraft(page: string, draft: StackDraftJson | undefined): void {
  if (draft === undefined) drafts.delete(page);
  else drafts.set(page, draft);
  window.onbeforeunload = drafts.size === 0 ? null : (event) => event.preventDefault();
}

export function newDraft(name: string, text: string): StackDraftJson {
  return { name, text, variables: "", files: {}, prune: false, withRegistryAuth: false };
}
