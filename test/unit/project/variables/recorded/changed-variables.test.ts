import { isOwnSource, isSoleCheckout } from "../../../../../src/project/checkout/checkout.ts";
import { noInputs } from "../../../../../src/project/variables/changed-inputs.ts";
import { changedVariables } from "../../../../../src/project/variables/recorded/changed-variables.ts";
import { table } from "../../../../support/tables.ts";
import { type Deploy, inputsAfter, readDeploy, services } from "./deploys.ts";

/** Stands in for the number of releases that a stack retains. */
const releasesMax = 3;

type Deploys = readonly (Deploy & { readonly only?: string[] })[];

// What the last of these deploys changes.
function changesOf(deploys: Deploys) {
  const [earlier, now = {}] = [deploys.slice(0, -1), deploys.at(-1)];
  const last = inputsAfter(earlier);
  const releases = earlier.slice(-releasesMax).map(({ by = "ann" }) => ({
    State: "deployed" as const,
    Place: { Folder: by, FolderInRepository: "", RepositoryMarks: [] },
  }));
  const checkout = { name: now.by ?? "ann", repoRoot: "/p" };
  return changedVariables(
    { reading: readDeploy(now, last), groups: [{ services, inputs: last ?? noInputs }] },
    now.only ?? services,
    {
      is: (name) => isOwnSource(checkout, name),
      isSole: isSoleCheckout(checkout, releases),
      exists: (path) => now.files?.[path] !== undefined,
    },
  );
}

const textsOf = (deploys: Deploys) =>
  changesOf(deploys)
    .findings.map(({ name = "notice", text }) => `${name} ${text}`)
    .join("\n");

const dotenv = (text: string, by = "ann") => ({ by, files: { ".env": text } });
const apiEnv = (text: string, by = "ann") => ({ by, files: { "api.env": text } });
const envFile = (path: string, text: string) => ({ envFile: path, files: { [path]: text } });
const ci = { by: "CI:/1" };
const imported = { imported: { ".env": "TAG=5", "api.env": "A=live" } };

table("an answer is needed for", textsOf, {
  "a colleague's other value": [
    [dotenv("DB=a"), dotenv("DB=b", "bob")],
    /^values:\.env changes DB with this checkout's private \.env, .*; to keep what runs, deploy without your \.env$/,
  ],
  "a colleague's other default": [
    [apiEnv(`A=\${X:-1}`), apiEnv(`A=\${X:-2}`, "bob")],
    /^values:api\.env changes A /,
  ],
  "a line that a colleague's file lacks": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1", "bob")],
    /^values:api\.env changes B /,
  ],
  "such a line also if Git has a default": [
    [
      { files: { "git.env": "A=0", "api.env": "A=1" } },
      { by: "bob", files: { "git.env": "A=0", "api.env": "" } },
    ],
    /^values:api\.env changes A /,
  ],
  "a checkout that has deployed without the file before": [
    [ci, {}, apiEnv("DEBUG=1")],
    /^values:api\.env changes DEBUG /,
  ],
  "the replacement of a file that is older than all retained releases": [
    [apiEnv("A=1"), ci, ci, ci, apiEnv("A=2\nDEBUG=1", "CI:/1")],
    /^values:api\.env changes A, DEBUG [^\n]*$/,
  ],
  "what a development file adds to an import": [
    [
      { ...imported, ...ci },
      { ...imported, files: { ".env": "TAG=dev\nDB=dev", "api.env": "A=dev\nDEBUG=1" } },
    ],
    /^values:\.env changes DB .*\nvalues:api\.env changes DEBUG [^\n]*$/,
  ],
  "that also if the checkout has deployed overridden lines before": [
    [
      { ...imported, ...apiEnv("A=live") },
      { ...imported, ...ci },
      { ...imported, ...apiEnv("A=dev\nDEBUG=1") },
    ],
    /^values:api\.env changes DEBUG /,
  ],
  "a file that has only supplied a build's token": [
    [ci, dotenv("KEY=mine"), dotenv("KEY=mine\nDB=dev")],
    /^values:\.env changes DB /,
  ],
  "a second file of a checkout that shares the stack": [
    [dotenv("DB=a"), ci, { files: { ".env": "DB=a", "api.env": "DEBUG=1" } }],
    /^values:api\.env changes DEBUG /,
  ],
  "a private file that overrides Git": [
    [{ ...ci, files: { "git.env": "A=0" } }, { files: { "git.env": "A=0", "api.env": "A=1" } }],
    /^values:api\.env changes A /,
  ],
  "a private file in place of CI's shell": [
    [{ ...ci, shell: { DB: "a" } }, dotenv("DB=dev")],
    /^values:\.env changes DB /,
  ],
  "another's value after an accepted addition, with all that changes": [
    [apiEnv("PW=live"), apiEnv("PW=live\nX=1", "bob"), apiEnv("DEBUG=1\nPW=dev\nX=2", "bob")],
    /^values:api\.env changes PW, X, DEBUG [^\n]*, which overrides values from api\.env of ann;[^\n]*$/,
  ],
  "a copy that another checkout's edit has made stale": [
    [dotenv("DB=a"), dotenv("DB=a", "bob"), dotenv("DB=b"), dotenv("DB=a", "bob")],
    /^values:\.env changes DB /,
  ],
  "a stale copy that still supplies other values": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1\nB=1", "bob"), apiEnv("A=2\nB=1", "bob"), apiEnv("A=1\nB=1")],
    /^values:api\.env changes A .* of bob;/,
  ],
  "the removal of a line that a colleague has added": [
    [apiEnv("A=1"), apiEnv("A=1\nB=1", "bob"), apiEnv("A=1")],
    /^values:api\.env changes B .* of bob;/,
  ],
  "a checkout that has only kept the recorded copy": [
    [dotenv("DB=a"), ci, dotenv("DB=b", "CI:/2")],
    /^values:\.env changes DB /,
  ],
  "a copy that was equal only because the store overrides its line": [
    [
      apiEnv("A=1\nB=1"),
      { ...apiEnv("A=dev\nB=1", "bob"), stored: { A: "3" } },
      { ...apiEnv("A=dev\nB=dev", "bob"), stored: { A: "3" } },
    ],
    /^values:api\.env changes B /,
  ],
  "an equal copy of a file that supplies nothing": [
    [
      { ...imported, ...apiEnv("A=live") },
      { ...imported, ...apiEnv("A=live", "bob") },
      { ...imported, ...apiEnv("A=live\nDEBUG=1", "bob") },
    ],
    /^values:api\.env changes DEBUG /,
  ],
  "a private file that is stored for a service that the deploy skips": [
    [apiEnv("A=1"), { ...apiEnv("A=2", "bob"), only: ["s_web"] }],
    /^values:api\.env changes A /,
  ],
});

table("a notice tells of", textsOf, {
  "a variable that only the last shell had": [
    [{ shell: { DB: "a" } }, {}],
    /^notice has no value for DB/,
  ],
  "a forgotten shell variable that an import also has": [
    [{ ...imported, ...ci, shell: { TAG: "7" } }, imported],
    /^notice takes TAG from the imported \.env, which the last deploy took from the shell/,
  ],
  "a colleague's line that a commit uncovers": [
    [
      { by: "bob", files: { "api.env": "A=dev", "git-last.env": "A=0" } },
      { ...ci, files: { "git-last.env": "" } },
    ],
    /^notice takes A from api\.env of bob, which the last deploy took from git-last\.env in Git; to choose/,
  ],
  "a deploy without the values of an import that has been removed": [
    [{ ...ci, imported: { ".env": "TAG=5" } }, ci],
    /^notice has no values for \.env, which the store no longer supplies/,
  ],
  "CI's edit of a file that it has deployed unchanged": [
    [dotenv("DB=a"), dotenv("DB=a", "CI:/1"), { by: "bob" }, dotenv("DB=b", "CI:/2")],
    /^notice changes DB [^\n]* from \.env of ann;[^\n]*$/,
  ],
  "a co-owner's second edit, with all that it changes": [
    [
      apiEnv("A=1\nB=1"),
      apiEnv("A=1\nB=1", "bob"),
      apiEnv("A=2\nB=1", "bob"),
      apiEnv("A=2\nB=2\nC=1", "bob"),
    ],
    /^notice changes B, C [^\n]* of ann;[^\n]*$/,
  ],
  "an edit after the owner has caught up with a colleague's line": [
    [apiEnv("A=1"), apiEnv("A=1\nB=1", "bob"), apiEnv("A=2\nB=1"), apiEnv("A=2\nB=2")],
    /^notice changes B [^\n]* of bob;[^\n]*$/,
  ],
  "a co-owner's edit of a temporary file": [
    [
      dotenv("DB=a"),
      { ...ci, ...envFile("../t1", "DB=a") },
      { ...ci, ...envFile("../t2", "DB=b") },
    ],
    /^notice changes DB [^\n]*$/,
  ],
});

const passes = (...deploys: Deploys) => [deploys, ""] as const;

table("the guard passes", textsOf, {
  "the first deploy": passes(dotenv("DB=a")),
  "the first file of the only checkout": passes({}, {}, dotenv("DB=a")),
  "a renamed file": passes(envFile("a.env", "DB=a"), ci, envFile("b.env", "DB=b")),
  "a shell that overrides a file": passes(dotenv("TAG=a"), { ...ci, shell: { TAG: "b" } }),
  "a value that a colleague's shell adds": passes(ci, { shell: { TAG: "a" } }),
  "an edited file": passes(dotenv("DB=a"), ci, dotenv("DB=b")),
  "a line that is added to a file in use": passes(apiEnv("A=1"), ci, apiEnv("A=1\nB=1")),
  "a line that its owner removes": passes(apiEnv("A=1\nB=1"), ci, apiEnv("A=1")),
  "all that the only checkout adds to an import": passes(imported, {
    ...imported,
    ...apiEnv("DEBUG=1"),
  }),
  "an override of Git by the only checkout": passes(
    { files: { "git.env": "A=0" } },
    { files: { "git.env": "A=0", "api.env": "A=1" } },
  ),
  "a file that CI writes into a new folder": passes(
    dotenv("DB=a", "CI:/1"),
    {},
    dotenv("DB=b", "CI:/2"),
  ),
  "a colleague's equal copy": passes(apiEnv("A=1"), apiEnv("A='1'", "bob")),
  "a line that a co-owner adds": passes(
    apiEnv("A=1"),
    apiEnv("A=1", "bob"),
    apiEnv("A=1\nB=1", "bob"),
  ),
  "the owner's edit of a file with a co-owner": passes(
    apiEnv("A=1"),
    apiEnv("A=1", "bob"),
    apiEnv("A=2"),
  ),
  "a colleague's commit": passes(
    { files: { "git.env": "A=0\nB=0" } },
    { by: "bob", files: { "git.env": "A=1\nC=1" } },
  ),
  "a line that nothing uses": passes(dotenv("X=1"), dotenv("X=2\nY=$X", "bob")),
  "a line that the store overrides": passes(
    { ...apiEnv("A=1"), stored: { A: "3" } },
    { ...apiEnv("A=2", "bob"), stored: { A: "3" } },
  ),
  "a new value from the shell": passes({ ...ci, shell: { TAG: "2" } }, { shell: { TAG: "3" } }),
  "a value that the only checkout's shell adds": passes({}, { shell: { DB: "a" } }),
  "a further value from CI's shell": passes(
    {},
    { ...ci, shell: { TAG: "2" } },
    { by: "CI:/2", shell: { TAG: "3", DB: "a" } },
  ),
  "CI's usual variable after one `env set`": passes(
    { ...ci, stored: { TAG: "1" } },
    { ...ci, stored: { TAG: "1" }, shell: { TAG: "3" } },
  ),
  "the first value from CI's shell": passes({}, { ...ci, shell: { DB: "a" } }),
  "the same value from elsewhere": passes({ shell: { DB: "a" } }, dotenv("DB=a", "bob")),
  "what `skep env` has stored since": passes({ shell: { DB: "a" } }, { stored: { DB: "b" } }),
  "the shell's variable of a skipped service": passes({ shell: { TAG: "2" } }, { only: ["s_api"] }),
  "a build's token": passes({ shell: { KEY: "token" } }, dotenv("KEY=mine", "bob")),
  "temporary files": passes(envFile("../t1", "DB=a"), envFile("../t2", "DB=b")),
});

const crowd = Array.from({ length: 21 }, (_, index) => `user${index}`);

table(
  "the co-owners of a file",
  (deploys: Deploys) => inputsAfter(deploys)?.Files.find(({ Kind }) => Kind === "env")?.CoOwners,
  {
    "exclude its only owner": [[apiEnv("A=1"), apiEnv("A=1")], undefined],
    "have CI once": [[apiEnv("A=1"), apiEnv("A=1", "CI:/1"), apiEnv("A=1", "CI:/2")], ["CI:/1"]],
    "are none if Git tracks it": [
      [{ files: { "git.env": "A=0" } }, { by: "bob", files: { "git.env": "A=0" } }],
      undefined,
    ],
    "are the latest 20": [[apiEnv("A=1"), ...crowd.map((by) => apiEnv("A=1", by))], crowd.slice(1)],
  },
);

table("the env files that a deploy misses", (deploys: Deploys) => changesOf(deploys).missedFiles, {
  "include a forgotten one": [[envFile("prod.env", "DB=a"), dotenv("DB=b")], ["prod.env"]],
  "include one for which Git has a default": [
    [envFile("prod.env", "DB=a"), envFile("git-dev.env", "DB=b")],
    ["prod.env"],
  ],
  "include one whose variable an import also has": [
    [
      { ...imported, ...envFile("prod.env", "TAG=7") },
      { ...imported, ...dotenv("TAG=5") },
    ],
    ["prod.env"],
  ],
  "exclude one whose values stay": [[envFile("prod.env", "DB=a"), dotenv("DB=a")], []],
  "exclude one that the release supplies": [[envFile("prod.env", "DB=a"), ci], []],
  "exclude one that only skipped services use": [
    [envFile("prod.env", "DB=a"), { ...dotenv("DB=b"), only: ["s_api"] }],
    [],
  ],
});

table(
  "the variables that the shell takes over",
  (deploys: Deploys) => changesOf(deploys).shadowed,
  {
    "include one from a file": [[dotenv("DB=a"), { shell: { DB: "b" } }], ["DB"]],
    "exclude one from the last shell": [[{ shell: { TAG: "2" } }, { shell: { TAG: "3" } }], []],
    "exclude a new one": [[ci, { shell: { TAG: "3" } }], []],
  },
);
