import assert from "node:assert/strict";
import { beginEdit, rebaseEdit } from "../../../../src/console/pages/stacks/edit.ts";

const sourcesOf = (texts: readonly string[]) =>
  texts.map((text, index) => ({ path: `${index}.yaml`, text }));
const filesOf = (base: string, texts: readonly string[]) => ({
  base,
  files: sourcesOf(texts),
  release: 1,
  notes: [],
});

describe("an edit of the files a and b that moves to the stack's current state", () => {
  for (const [name, current, want, setAside] of [
    ["keeps its text if no file has changed", ["a", "b"], ["mine", "b"], []],
    ["gets a changed file that it has not edited", ["a", "theirs"], ["mine", "theirs"], []],
    ["sets its text of a changed file aside", ["theirs", "b"], ["theirs", "b"], ["mine"]],
    ["sets its text of a removed file aside", [], [], ["mine"]],
    ["sets nothing aside that has been deployed", ["mine", "b"], ["mine", "b"], []],
  ] as const)
    it(name, () => {
      const edit = beginEdit("shop", filesOf("old", ["a", "b"]));
      const edited = { ...edit, draft: { ...edit.draft, sources: sourcesOf(["mine", "b"]) } };
      const { draft, outdated } = rebaseEdit(edited, filesOf("new", current));
      assert.deepEqual(
        [draft.base, draft.sources, outdated],
        ["new", sourcesOf(want), sourcesOf(setAside)],
      );
    });
});
