import { contentOf, type Surroundings } from "../../../../src/project/folders/choose-content.ts";
import { type Disk, emptyScan, type Scan } from "../../../../src/project/folders/disk.ts";
import { firstDoubtful, isDatabaseFile } from "../../../../src/project/folders/local-data.ts";
import type { Memory } from "../../../../src/project/folders/memory.ts";
import type { Kind } from "../../../../src/project/schema/project-paths.ts";
import { having, table } from "../../../support/tables.ts";
import { aFolder, aMemory, anEntry, archived, aSource, knownAs } from "./sample-folders.ts";

interface Given extends Partial<Surroundings & Memory & Scan> {
  readonly name?: string;
  readonly choice?: Kind;
  readonly type?: ReturnType<Disk["typeOf"]>;
}

function content({ name, choice, type = "folder", ...given }: Given) {
  const around = {
    folder: "/p",
    isInVolume: true,
    hasServerData: false,
    isFromDocker: false,
    covered: new Map(),
    ...given,
  };
  return contentOf(aSource(name, { choice }), around, aMemory(given), {
    typeOf: () => type,
    scan: () => ({ ...emptyScan(), ...given }),
    read: () => [],
    isPrivate: () => true,
  });
}

const entries = [aFolder(""), anEntry("x")];
const files = { entries, hasFiles: true };
const [databases, ignored] = [["/p/a/db"], ["/p/a/key"]];
const was = (kind: Kind) => ({ ...knownAs(kind), hasServerData: true });
const refusal = (pattern: RegExp) => having({ refusal: pattern });
const sendsNothing = (kind: Kind, rest = {}) =>
  having({ kind, entries: undefined, refusal: undefined, warning: undefined, ...rest });

table(
  "an import of a folder",
  (given: Given) => content({ ...files, choice: "import", ...given }),
  {
    "sends its files": [{}, { kind: "import", entries }],
    "is not sent twice": [
      { ...was("import"), ...archived() },
      { kind: "import", keptSecret: "kept" },
    ],
    "is sent again after a failed release": [
      was("import"),
      having({ entries, warning: /volume exists/ }),
    ],
    "needs the folder at first": [{ type: "missing" }, refusal(/no such file or folder/)],
    "does not need it afterwards": [{ ...was("import"), type: "missing" }, sendsNothing("import")],
    "is refused above another volume": [
      { covered: new Map([["/p/a/b", false]]) },
      refusal(/^.\/a\/b below it/),
    ],
  },
);

table(
  "a path that travels with the release",
  (given: Given) => content({ isInVolume: false, ...given }),
  {
    "cannot be a template": [
      { name: "{{.Task.Slot}}" },
      refusal(/no file or folder that could be sent/),
    ],
    "is an empty folder if it is missing": [
      { type: "missing" },
      { kind: "release", entries: [aFolder("")], isMissing: true },
    ],
    "must exist if the user has chosen so": [
      { type: "missing", choice: "release" },
      refusal(/no such file/),
    ],
    "stays if git could not have brought it": [
      { type: "missing", ...archived({ travels: true }) },
      sendsNothing("release", { keptSecret: "kept", note: /keeps what runs/ }),
    ],
    "cannot keep the archive of a volume": [
      { type: "missing", ...archived() },
      refusal(/no such file/),
    ],
    "stays in the editor": [
      { type: "unknown", ...archived({ travels: true }) },
      sendsNothing("release", { keptSecret: "kept" }),
    ],
    "cannot be added in the editor": [{ type: "unknown" }, refusal(/editor has no folder/)],
    "gets the mount points that it lacks, in order": [
      {
        entries: [aFolder(""), aFolder("z", { mode: 0o700 })],
        covered: new Map([
          ["/p/a/z/f", true],
          ["/p/a/b", false],
        ]),
      },
      having({
        entries: [
          aFolder(""),
          aFolder("b"),
          { path: "z", mode: 0o700 },
          { path: "z/f", type: "file" },
        ],
      }),
    ],
  },
);

table("a folder in a volume", content, {
  "counts as imported after an adoption": [{ isFromDocker: true }, { kind: "import" }],
  "follows the user's choice after an adoption": [
    { isFromDocker: true, choice: "volume" },
    sendsNothing("volume"),
  ],
  "warns of files that came later": [
    { ...was("volume"), ...files },
    having({ warning: /began as an empty volume/ }),
  ],
  "does not warn of a local database": [
    { ...was("volume"), ...files, databases },
    sendsNothing("volume", { leftOut: "./a/db" }),
  ],
  "keeps its archive if all is left out": [
    { ...was("volume-with-files"), ...archived() },
    sendsNothing("volume-with-files", { keptSecret: "kept" }),
  ],
  "is refused if it cannot be read": [{ problem: "too large" }, refusal(/^too large\. /)],
  "warns of ignored files": [
    { ...files, ignored },
    having({ entries, warning: /^git ignores .\/a\/key/ }),
  ],
  "does not warn of them after a choice": [
    { ...files, ignored, choice: "volume-with-files" },
    having({ entries, warning: undefined }),
  ],
  "offers to send the files beside a database": [
    { ...files, databases },
    refusal(/sends the other files/),
  ],
  "offers no files if there is only a database": [
    { databases },
    refusal(/program first\n.*: bind/),
  ],
  "sends no database over the server's data": [
    { ...files, databases, hasServerData: true },
    sendsNothing("volume"),
  ],
  "keeps an owner that was set": [
    { entries: [aFolder("", { owner: { uid: 7, gid: 8 } })] },
    sendsNothing("volume", { access: "755:7:8" }),
  ],
  "records no usual mode": [
    { entries: [aFolder("")] },
    sendsNothing("volume", { access: undefined }),
  ],
});

table(
  "a database file",
  ([name, head]: [string, string]) => isDatabaseFile(name, 512, () => Buffer.from(head)),
  {
    "is not a DNS zone": [["a.db", "@ IN SOA"], false],
    "may have the words of a zone among binary data": [["a.db", "\0 IN SOA"], true],
    "of SQLite may have any name": [["a", "SQLite format 3\0"], true],
  },
);

table(
  "without git, a file that may be data",
  (path: string) => firstDoubtful([path], () => false) === path,
  {
    "is a dump": ["dump.sql", true],
    "is a log": ["app.log", true],
    "is not a setup script": ["db/init.sql", false],
  },
);
