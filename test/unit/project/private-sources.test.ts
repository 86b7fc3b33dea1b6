import type { Entry } from "../../../src/api/syntax/project-files/archive.ts";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import type { Checkout } from "../../../src/project/checkout/checkout.ts";
import { privateContents } from "../../../src/project/checkout/private-contents.ts";
import type { StackFile } from "../../../src/project/schema/stack-model.ts";
import type { Finding } from "../../../src/project/undo-checks/finding.ts";
import {
  buildEntryFindings,
  privateEntryFindings,
} from "../../../src/project/undo-checks/private-files.ts";
import { partOf, table } from "../../support/tables.ts";
import { anEntry } from "./folders/sample-folders.ts";

// The checkout "ann" deploys, after the last deploy of `by`.
const deployAfter = (by: string, name = "ann") => ({
  checkout: partOf<Checkout>({
    name,
    folder: "/p",
    repoRoot: "/p",
    hasGit: true,
    isIgnored: (path: string) => /\.(key|env|log)$|\/(keys|dist)(\/|$)/.test(path),
    isDropped: (path: string) => path.endsWith("dropped.key"),
  }),
  releases: [
    partOf<ReleaseJson>({
      State: "deployed",
      Stack: "s",
      Secrets: [{ ID: "1", Name: "s_key" }],
      Configs: [],
      Place: { Checkout: { Name: by, Senders: {} } },
    }),
  ],
});
const namesOf = (findings: Finding[]) => findings.map(({ name = "notice" }) => name).join();
const of = (sender: string, path: string) =>
  anEntry(path, { isLocal: true, sender, content: sender });

type Files = [sent: Entry, stored: Entry[], by?: string];

table(
  "a private file in a mounted folder",
  ([sent, stored, by = "bob"]: Files) =>
    namesOf(privateEntryFindings(deployAfter(by), "/p/a", [sent], stored)),
  {
    "replaces a colleague's": [[of("ann", "x.key"), [of("bob", "x.key")]], "values:a/x.key"],
    "does so after the colleague's releases are gone": [
      [of("ann", "x.key"), [of("bob", "x.key")], "ann"],
      "values:a/x.key",
    ],
    "is new to a shared stack": [[of("ann", "x.key"), []], "values:a/x.key"],
    "is named after its ignored folder": [[of("ann", "keys/x"), []], "values:a/keys"],
    "is new to the only checkout's stack": [[of("ann", "x.key"), [], "ann"], ""],
    "is edited by its sender": [
      [{ ...of("ann", "x.key"), content: "new" }, [of("ann", "x.key")]],
      "",
    ],
    "is a colleague's equal copy": [
      [{ ...of("ann", "x.key"), content: "bob" }, [of("bob", "x.key")]],
      "",
    ],
    "joins its sender's folder": [[of("ann", "keys/y"), [of("ann", "keys/x")]], ""],
    "replaces a colleague's in that folder": [
      [of("ann", "keys/y"), [of("ann", "keys/x"), of("bob", "keys/y")]],
      "values:a/keys",
    ],
    "gives way to a tracked one": [[anEntry("x"), [of("bob", "x")]], "notice"],
    "is the output of a build": [[of("ann", "dist/x"), [of("bob", "dist/x")]], ""],
    "is a log": [[of("ann", "x.log"), []], ""],
    "takes the place of a dropped one": [
      [of("ann", "dropped.key"), [of("bob", "dropped.key")]],
      "",
    ],
  },
);

table(
  "a private file that a build reads",
  ([sent, stored]: Files) => namesOf(buildEntryFindings(deployAfter("bob"), [sent], stored)),
  {
    "is a new env file": [[of("ann", "src/.env"), []], "values:src/.env"],
    "is another new file": [[of("ann", "x.key"), []], ""],
    "replaces another file": [[of("ann", "x.key"), [of("bob", "x.key")]], "notice"],
  },
);

const key = { file: "/p/a.key", data: Buffer.from("x") };

table(
  "the private content of a secret",
  (object: StackFile) =>
    privateContents("s", { secrets: { key: object }, configs: {} }, deployAfter("bob").checkout, {
      SHELL_KEY: "x",
      REPLACED: "y",
    }).map(({ Name, Path }) => `${Name}=${Path}`),
  {
    "is an ignored file": [key, ["s_key=a.key"]],
    "is a file outside of the repository": [{ ...key, file: "/a" }, ["s_key=../a"]],
    "is no tracked file": [{ ...key, file: "/p/a" }, []],
    "is no missing file": [{ file: key.file }, []],
    "is a variable of the shell": [{ environment: "SHELL_KEY", data: key.data }, ["s_key="]],
    "is no stored variable": [{ environment: "REPLACED", data: key.data }, []],
  },
);
