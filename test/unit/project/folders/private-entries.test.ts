import type { Entry } from "../../../../src/api/syntax/project-files/archive.ts";
import type { Checkout } from "../../../../src/project/checkout/checkout.ts";
import { mergeEntries } from "../../../../src/project/checkout/merge-entries.ts";
import { withRemovedPaths } from "../../../../src/project/checkout/removed-paths.ts";
import { having, table } from "../../../support/tables.ts";
import { aFolder, anEntry } from "./sample-folders.ts";

const checkout: Checkout = {
  name: "ann",
  folder: "/p",
  repoRoot: "/p",
  hasGit: true,
  umasks: [0o022, 0o002],
  isIgnored: (path) => path === "/p/key",
  wouldIgnore: (paths) => new Set(paths.filter((path) => ["/p/a/key", "/p/tmp/"].includes(path))),
  isDropped: () => false,
  hasDeleted: () => false,
};

table(
  "an entry that git ignores",
  ([local, stored]: [Entry[], Entry[]]) =>
    mergeEntries(checkout, "/p", local, stored, "bob").entries,
  {
    "is kept with its public parent": [
      [[], [aFolder("a"), anEntry("a/key")]],
      having([{ isLocal: undefined }, { isLocal: true }]),
    ],
    "is kept as a folder": [[[], [aFolder("tmp")]], having([{ isLocal: true }])],
    "is kept in an output folder that is in git": [
      [[aFolder("dist"), anEntry("dist/a")], [anEntry("dist/key", { isLocal: true })]],
      having([{}, {}, { path: "dist/key" }]),
    ],
    "has its exact mode as a file": [
      [[anEntry("key", { mode: 0o664 })], []],
      having([{ mode: 0o664, sender: "ann" }]),
    ],
    "has the usual mode as a folder": [
      [[aFolder("key", { mode: 0o775 })], []],
      having([{ mode: 0o755 }]),
    ],
    "keeps the mode of the colleague who sent it": [
      [[anEntry("key", { mode: 0o600 })], [anEntry("key", { mode: 0o640 })]],
      having([{ mode: 0o640, sender: "bob" }]),
    ],
  },
);

const sentBy = (sender: string) => ({ isLocal: true, sender }) as const;

table(
  "a folder that its sender has deleted",
  (sender: string) => {
    const stored = [aFolder("d", sentBy("ann")), anEntry("d/key", sentBy(sender))];
    const { entries, deleted } = mergeEntries(
      { ...checkout, hasDeleted: () => true },
      "/p",
      [],
      stored,
    );
    return [entries, deleted].map((list) => list.map(({ path }) => path));
  },
  {
    "goes with the sender's files": ["ann", [[], ["d", "d/key"]]],
    "stays for a colleague's file": ["bob", [["d", "d/key"], []]],
  },
);

const many = Array.from({ length: 2000 }, (_, index) => `file-${index}`);

table(
  "the paths that an archive lists as removed",
  ([now, removed]: [string[], string[]]) =>
    withRemovedPaths([aFolder("")], now, [aFolder("", { removed })])[0]?.removed,
  {
    "are absent if there are none": [[[], []], undefined],
    "name only the top of a folder": [[["d", "d/a"], []], ["d"]],
    "include the earlier ones": [
      [["b"], ["a"]],
      ["a", "b"],
    ],
    "lose the earlier ones first": [[["b"], many], ["b"]],
    "become the whole mount if they do not fit": [[many, []], [""]],
  },
);
