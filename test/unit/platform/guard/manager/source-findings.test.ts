import type { CheckoutFacts } from "../../../../../src/gen/skep/CheckoutFacts.ts";
import { withComposePathsOf } from "../../../../../src/platform/deploys/manager/releases/compose-paths.ts";
import { commitFindings } from "../../../../../src/platform/guard/manager/commit-findings.ts";
import { droppedFileFindings } from "../../../../../src/platform/guard/manager/dropped-files.ts";
import { completeObject } from "../../../../../src/store/object-codecs.ts";
import { partOf, table } from "../../../../support/tables.ts";

interface Deploy extends Partial<CheckoutFacts> {
  /** Each letter is a commit. The first is the head, and the others are its recorded ancestors. */
  readonly history?: string;
  readonly isDirty?: true;
  readonly by?: string;
  readonly time?: number;
  readonly folder?: string;
  readonly files?: string[];
  /** The texts of the `--env-file`s. */
  readonly env?: Record<string, string>;
}

function releaseOf({
  history = "",
  isDirty,
  by = "ann",
  time = 5,
  folder = "",
  files = ["a"],
  env = {},
}: Deploy) {
  const envFiles = Object.entries(env).map(([path, text]) => ({ kind: "dotenv-part", path, text }));
  return completeObject("release", {
    state: "RELEASE_DEPLOYED",
    origin: {
      gitCommit: history.slice(0, 1) + (isDirty ? "-dirty" : ""),
      files,
      inputs: { files: envFiles },
      place: {
        repositoryMarks: ["root"],
        folderInRepository: folder,
        checkout: { name: by, commitTime: time, ancestors: [...history.slice(1)] },
      },
    },
  });
}

// The names of the findings of the last of these deploys.
function namesOf(deploys: readonly Deploy[]): string {
  const [now = {}, ...earlier] = deploys.toReversed();
  const { lineage = "", goneFiles = [], ineffectiveFiles = [] } = now;
  const request = {
    ...partOf<Parameters<typeof droppedFileFindings>[0]>({
      stack: "s",
      services: [{ spec: null }],
    }),
    origin: releaseOf(now).origin,
    checkoutFacts: { privateContents: [], lineage, goneFiles, ineffectiveFiles },
  };
  const releases = earlier.map(releaseOf);
  return [...commitFindings(request, releases), ...droppedFileFindings(request, releases)]
    .map(({ name }) => name)
    .join();
}

table("a deploy of a commit", namesOf, {
  "that is a recorded ancestor": [[{ history: "cba" }, { history: "a" }], "commit:a"],
  "that is one, with uncommitted changes": [
    [{ history: "ba" }, { history: "a", isDirty: true }],
    "commit:a",
  ],
  "that the client knows to be an ancestor": [
    [{ history: "c" }, { history: "a", lineage: "behind" }],
    "commit:a",
  ],
  "that shallow clones have linked to the running one": [
    [{ history: "ba" }, { history: "cb" }, { history: "a" }],
    "commit:a",
  ],
  "that an unchanged deploy has passed": [[{ history: "aba" }, { history: "ba" }], "commit:b"],
  "that only an unchanged deploy of another branch has passed": [
    [{ history: "aba" }, { history: "xa" }, { history: "ba", lineage: "diverged" }],
    "",
  ],
  "that runs": [[{ history: "aba" }, { history: "a", lineage: "ahead" }], ""],
  "that runs again after a rollback": [
    [{ history: "a" }, { history: "ba" }, { history: "a" }, { history: "a" }],
    "",
  ],
  "that fixes what a rollback has restored": [
    [{ history: "ba" }, { history: "a" }, { history: "xa", lineage: "ahead", by: "bob" }],
    "",
  ],
  "of a colleague's branch": [
    [{ history: "ba" }, { history: "xa", lineage: "diverged", by: "bob" }],
    "history:x",
  ],
  "that amends one's own": [
    [{ history: "ba" }, { history: "xa", lineage: "diverged", time: 6 }],
    "",
  ],
  "in a shallow clone with a later date": [
    [{ history: "b" }, { history: "x", lineage: "unknown", by: "bob", time: 6 }],
    "",
  ],
  "in a shallow clone with an earlier date": [
    [{ history: "b" }, { history: "x", lineage: "unknown", time: 4 }],
    "history:x",
  ],
  "over a colleague's uncommitted changes": [
    [
      { history: "a", isDirty: true },
      { history: "a", lineage: "ahead", by: "bob" },
    ],
    "history:a",
  ],
  "over one's own": [
    [
      { history: "a", isDirty: true },
      { history: "a", lineage: "ahead" },
    ],
    "",
  ],
  "after a deploy without git": [[{}, { history: "a", lineage: "unknown", time: 4 }], ""],
});

const both = { files: ["a", "b"] };
const prod = { env: { "prod.env": "A=1" } };

table("a deploy whose files", namesOf, {
  "lack the second": [[both, {}], "file:b"],
  "lack one that is deleted": [[both, { goneFiles: ["b"] }], "file:b"],
  "lack one after a deploy from the console": [[both, { files: [] }, {}], "file:b"],
  "lack one that has no effect": [[both, { ineffectiveFiles: ["b"] }], ""],
  "have another in place of one that still exists": [[{}, { files: ["c"] }], "file:a"],
  "have a renamed one": [[{}, { files: ["c"], goneFiles: ["a"] }], ""],
  "have one in place of two": [[both, { files: ["c"], goneFiles: ["a", "b"] }], "file:b"],
  "have moved in the repository": [[{}, { folder: "x/", goneFiles: ["../a"] }], ""],
  "are another folder's": [[{}, { folder: "x/" }], "file:../a"],
  "have a further one": [[{}, both], ""],
  "are not named": [[both, { files: [] }], ""],
  "lack an env file": [[prod, { env: { ".env": "A=2" } }], "file:prod.env"],
  "have an equal env file": [[prod, { env: { ".env": "A=1" } }], ""],
  "have a temporary env file": [[{ env: { "../t1": "A=1" } }, { env: { "../t2": "A=2" } }], ""],
});

table(
  "the compose files after a deploy without changes",
  ([deploy, untouchedServices = []]: [Deploy, string[]?]) =>
    withComposePathsOf(releaseOf(both), { origin: releaseOf(deploy).origin, untouchedServices })
      .origin?.files,
  {
    "are those of that deploy": [[{}], ["a"]],
    "stay relative to the recorded folder": [[{ folder: "x/" }], ["x/a"]],
    "stay if it skips services": [
      [{}, ["s_db"]],
      ["a", "b"],
    ],
    "stay if it names none": [[{ files: [] }], ["a", "b"]],
  },
);
