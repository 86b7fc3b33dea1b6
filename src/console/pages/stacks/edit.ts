import type {
  StackDraftJson,
  StackFilesJson,
  StackSourceJson,
} from "../../../api/wire/console-stack.ts";

/** The state of one editor. */
export interface Edit {
  readonly draft: StackDraftJson;
  /** The files from which the draft began. */
  readonly opened: StackFilesJson;
  /** The user's texts of files that somebody else has changed meanwhile, to copy from. */
  readonly outdated: readonly StackSourceJson[];
}

export function beginEdit(name: string, opened: StackFilesJson): Edit {
  const options = { variables: "", files: {}, prune: false, withRegistryAuth: false };
  const draft = { ...options, name, base: opened.base, sources: opened.files };
  return { draft, opened, outdated: [] };
}

/** Moves an edit to the stack's `current` files. An edited file that has changed there too is set aside. */
export function rebaseEdit({ draft, opened, outdated }: Edit, current: StackFilesJson): Edit {
  const edited = draft.sources.filter((source) => !hasSource(opened.files, source));
  const sources = current.files.map(
    (file) =>
      (hasSource(opened.files, file) && edited.find(({ path }) => path === file.path)) || file,
  );
  return {
    draft: { ...draft, base: current.base, sources },
    opened: current,
    outdated: [...outdated, ...edited.filter((source) => !hasSource(sources, source))],
  };
}

export function hasSource(sources: readonly StackSourceJson[], source: StackSourceJson): boolean {
  return sources.some(({ path, text }) => path === source.path && text === source.text);
}
