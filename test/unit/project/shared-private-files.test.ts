import type { Entry } from "../../../src/api/syntax/project-files/archive.ts";
import type { Checkout } from "../../../src/project/checkout/checkout.ts";
import { mergeEntries } from "../../../src/project/checkout/merge-entries.ts";
import { having, table } from "../../support/tables.ts";
import { aFolder, anEntry } from "./folders/sample-folders.ts";

const ann: Checkout = {
  name: "ann",
  folder: "/p",
  repoRoot: "/p",
  hasGit: true,
  umasks: [0o022, 0o002],
  isIgnored: () => false,
  wouldIgnore: () => new Set(),
  isDropped: () => false,
  hasDeleted: () => false,
};
const [ignoring, noGit] = [{ isIgnored: () => true }, { hasGit: false }];
const [file, secret] = [anEntry("f"), anEntry("f", { isLocal: true })];
const owned = anEntry("f", { owner: { uid: 7, gid: 7 } });
const link = anEntry("f", { type: "link", mode: 0o777 });
const privateAt = (path: string) => [anEntry(path, { isLocal: true })];
const becomes = (entry: object) => having({ entries: [entry] });
const [same, changed] = [having({ isUnchanged: true }), having({ isUnchanged: false })];

table(
  "a deploy after that of a colleague",
  ([local, stored, checkout]: [Entry[], Entry[], Partial<Checkout>?]) =>
    mergeEntries({ ...ann, ...checkout }, "/p/a", local, stored, "bob"),
  {
    "keeps a private file that it lacks": [
      [[], [secret]],
      having({ retained: [secret], isUnchanged: true }),
    ],
    "removes a tracked file that it lacks": [
      [[], [file]],
      having({ entries: [], isUnchanged: false }),
    ],
    "keeps an empty folder, which git cannot bring": [[[], [aFolder("d")]], same],
    "removes that folder without git": [[[], [aFolder("d")], noGit], changed],
    "removes that folder on request": [[[], [aFolder("d")], { isDropped: () => true }], changed],
    "replaces the output of a build as a whole": [
      [[aFolder("dist"), anEntry("dist/new")], privateAt("dist/old"), ignoring],
      having({ retained: [] }),
    ],
    "keeps that output if its own is empty": [
      [[aFolder("dist")], privateAt("dist/old"), ignoring],
      having({ retained: privateAt("dist/old") }),
    ],
    "adds to other ignored folders": [
      [[aFolder("keys"), anEntry("keys/new")], privateAt("keys/old"), ignoring],
      having({ retained: privateAt("keys/old") }),
    ],
    "leaves a file private without git": [
      [[file], [secret], noGit],
      becomes({ isLocal: true, sender: "bob" }),
    ],
    "takes a mode that was set on purpose": [
      [[{ ...file, mode: 0o600 }], [file]],
      becomes({ mode: 0o600, sender: "ann" }),
    ],
    "ignores the umask of a clone": [
      [[{ ...file, mode: 0o664 }], []],
      becomes({ mode: 0o644, sender: undefined }),
    ],
    "takes the exact mode without git": [
      [[{ ...file, mode: 0o664 }], [], noGit],
      becomes({ mode: 0o664 }),
    ],
    "applies no umask to a link": [
      [[link], [], { umasks: [0] }],
      becomes({ mode: 0o777, sender: undefined }),
    ],
    "records who has set an owner": [
      [[owned], [file]],
      having({ entries: [{ sender: "ann" }], isUnchanged: false }),
    ],
    "notices another type": [[[{ ...file, mode: 0o755 }], [aFolder("f")]], changed],
  },
);
