import type { Entry } from "../../../src/api/syntax/project-files/archive.ts";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import type { Checkout } from "../../../src/project/checkout/checkout.ts";
import { mergeEntries } from "../../../src/project/checkout/merge-entries.ts";
import type { StackFile } from "../../../src/project/schema/stack-model.ts";
import { type Lineage, undoneCommit } from "../../../src/project/undo-checks/commits.ts";
import {
  foreignPrivateFiles,
  replacedFiles,
} from "../../../src/project/undo-checks/private-files.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";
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
    "reports a private file that a tracked one replaces": [
      [[{ ...file, content: "new" }], [secret]],
      having({ replaced: [{ path: "f", sender: "bob" }] }),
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

table(
  "the findings about replaced files",
  (senders: string[]) =>
    replacedFiles(
      ann,
      "/p/a",
      senders.map((sender) => anEntry(`${sender}.key`, { sender })),
    ),
  {
    "are one for each sender": [
      ["bob", "eve"],
      having([
        { text: /private .\/a\/bob.key, sent from bob;/ },
        { text: /private .\/a\/eve.key, sent from eve;/ },
      ]),
    ],
  },
);

const key = { file: "/p/key", data: Buffer.from("x") };
const warns = having([{ list: "Secrets", name: "s_key", finding: { text: /sent from bob;/ } }]);

table(
  "a colleague's secret",
  ([object, checkout, given]: [StackFile, Partial<Checkout>, Parts<ReleaseJson>?]) => {
    const release = partOf<ReleaseJson>({
      State: "deployed",
      Stack: "s",
      Secrets: [{ ID: "1", Name: "s_key" }],
      Configs: [],
      Place: { Checkout: { Name: "bob", Senders: {} } },
      ...given,
    });
    return foreignPrivateFiles(
      { ...ann, ...checkout },
      partOf({ secrets: { key: object }, configs: {} }),
      [release],
    );
  },
  {
    "is guarded if git ignores its file": [[key, ignoring], warns],
    "is guarded outside of the repository": [[{ ...key, file: "/key" }, {}], warns],
    "is not guarded if git tracks it": [[key, {}], []],
    "is not guarded from its sender": [[key, { ...ignoring, name: "bob" }], []],
    "is not replaced by a missing file": [[{ file: key.file }, ignoring], []],
    "is not replaced by one of another name": [[{ ...key, name: "new" }, ignoring], []],
    "does not count after a failed release": [[key, ignoring, { State: "failed" }], []],
  },
);

table(
  "a deploy of a commit",
  ([GitCommit, lineage, isOwn = false]: [string, Partial<Lineage>?, boolean?]) =>
    undoneCommit(
      { GitCommit, User: "bob", Number: 3 },
      { head: "aa", time: 1, ancestors: [], isShallow: false, running: "apart", ...lineage },
      isOwn,
    ),
  {
    "undoes one that it lacks": [
      ["bb"],
      having([{ text: /^undoes the commit bb, which bob deployed as release 3/ }]),
    ],
    "does not undo itself": [["aa"], []],
    "does not undo its ancestor": [["bb", { ancestors: ["b"] }], []],
    "may undo a colleague's uncommitted work": [
      ["aa-dirty"],
      having([{ text: /^may undo uncommitted/ }]),
    ],
    "is free to undo one's own": [["aa-dirty", {}, true], []],
    "is not compared with a release without git": [[""], []],
    "is not compared if it is unknown": [["bb", { head: "" }], []],
  },
);
