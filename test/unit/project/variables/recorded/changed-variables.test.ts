import { noInputs } from "../../../../../src/project/variables/changed-inputs.ts";
import { changedVariableSources } from "../../../../../src/project/variables/recorded/changed-variables.ts";
import { deployerOf } from "../../../../../src/project/variables/source-findings.ts";
import { table } from "../../../../support/tables.ts";
import { type Deploy, inputsAfter, readDeploy, services } from "./deploys.ts";

/** Stands in for the number of releases that a stack retains. */
const releasesMax = 3;

type Deploys = readonly (Deploy & { readonly only?: string[] })[];

// The findings of the last of these deploys.
function findingsOf(deploys: Deploys) {
  const [earlier, now = {}] = [deploys.slice(0, -1), deploys.at(-1)];
  const last = inputsAfter(earlier);
  const releases = earlier
    .slice(-releasesMax)
    .toReversed()
    .map(({ by = "ann" }) => ({
      State: "deployed" as const,
      Place: { Folder: by, FolderInRepository: "", RepositoryMarks: [] },
    }));
  return changedVariableSources(
    { reading: readDeploy(now, last), groups: [{ services, inputs: last ?? noInputs }] },
    now.only ?? services,
    deployerOf({ name: now.by ?? "ann", repoRoot: "/p" }, releases, last?.Files ?? []),
    () => false,
  );
}

const textsOf = (deploys: Deploys) =>
  findingsOf(deploys)
    .map(({ text }) => text)
    .join("\n");

const dotenv = (text: string, by = "ann") => ({ by, files: { ".env": text } });
const apiEnv = (text: string, by = "ann") => ({ by, files: { "api.env": text } });
const envFile = (path: string, text: string) => ({ envFile: path, files: { [path]: text } });
const ci = { by: "CI:/1" };
const imported = { imported: { ".env": "TAG=5", "api.env": "A=live" } };

table("the guard reports", textsOf, {
  "a forgotten env file": [
    [envFile("prod.env", "DB=a"), dotenv("DB=b")],
    /^takes DB from the private \.env, which the last deploy took from prod\.env of ann; to do as before, give `--env-file prod\.env`$/,
  ],
  "a forgotten env file for which Git has a default": [
    [envFile("prod.env", "DB=a"), envFile("git-dev.env", "DB=b")],
    /^takes DB from git-dev\.env in Git/,
  ],
  "a variable that only CI's shell has": [[{ shell: { DB: "a" } }, {}], /^has no value for DB/],
  "a shell that overrides a file": [
    [dotenv("DB=a"), { shell: { DB: "b" } }],
    /^takes DB from the shell.*run `unset DB`$/,
  ],
  "a shell that overrides the store": [
    [
      { ...ci, stored: { DB: "a" } },
      { stored: { DB: "a" }, shell: { DB: "b" } },
    ],
    /^takes DB from the shell, which the last deploy took from the store/,
  ],
  "a value that a colleague's shell adds": [
    [ci, { shell: { DB: "a" } }],
    /^adds DB from the shell/,
  ],
  "that also beside one that CI's shell gives": [
    [{ ...ci, shell: { TAG: "2" } }, { shell: { TAG: "3", DB: "a" } }],
    /^adds DB from the shell;/,
  ],
  "a forgotten shell variable that an import also has": [
    [{ ...imported, ...ci, shell: { TAG: "7" } }, imported],
    /^takes TAG from the imported \.env, which the last deploy took from the shell/,
  ],
  "a forgotten env file whose variable an import also has": [
    [
      { ...imported, ...envFile("prod.env", "TAG=7") },
      { ...imported, ...dotenv("TAG=5") },
    ],
    /^takes TAG from the imported \.env.*--env-file/,
  ],
  "the replacement of a file that is older than all retained releases": [
    [apiEnv("A=1"), ci, ci, ci, apiEnv("A=2\nDEBUG=1", "CI:/1")],
    /^takes A .*\nadds DEBUG/,
  ],
  "a colleague's line that a commit uncovers": [
    [
      { by: "bob", files: { "api.env": "A=dev", "git-last.env": "A=0" } },
      { ...ci, files: { "git-last.env": "" } },
    ],
    /^takes A from api\.env of bob, which the last deploy took from git-last\.env in Git; to choose/,
  ],
  "a deploy without the values of an import that has been removed": [
    [{ ...ci, imported: { ".env": "TAG=5" } }, ci],
    /^has no values for \.env, which the store no longer supplies/,
  ],
  "a colleague's other value": [
    [dotenv("DB=a"), dotenv("DB=b", "bob")],
    /^takes DB from the private \.env, .* of ann; to keep what runs, deploy without your \.env$/,
  ],
  "a colleague's other default": [
    [apiEnv(`A=\${X:-1}`), apiEnv(`A=\${X:-2}`, "bob")],
    /^takes A from the private api\.env/,
  ],
  "a line that a colleague's file lacks": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1", "bob")],
    /^has no value for B.*deploy without your api\.env$/,
  ],
  "such a line also if Git has a default": [
    [
      { files: { "git.env": "A=0", "api.env": "A=1" } },
      { by: "bob", files: { "git.env": "A=0", "api.env": "" } },
    ],
    /^takes A from git\.env in Git.*deploy without your api\.env$/,
  ],
  "what a development file adds to an import": [
    [
      { ...imported, ...ci },
      { ...imported, files: { ".env": "TAG=dev\nDB=dev", "api.env": "A=dev\nDEBUG=1" } },
    ],
    /^adds DB from the private \.env;.*\nadds DEBUG from the private api\.env; [^\n]*$/,
  ],
  "that also if the checkout has deployed overridden lines before": [
    [
      { ...imported, ...apiEnv("A=live") },
      { ...imported, ...ci },
      { ...imported, ...apiEnv("A=dev\nDEBUG=1") },
    ],
    /^adds DEBUG/,
  ],
  "a private file that overrides Git": [
    [{ ...ci, files: { "git.env": "A=0" } }, { files: { "git.env": "A=0", "api.env": "A=1" } }],
    /^takes A from the private api\.env, which the last deploy took from git\.env in Git/,
  ],
  "a private file that is stored for a service that the deploy skips": [
    [apiEnv("A=1"), { ...apiEnv("A=2", "bob"), only: ["s_web"] }],
    /^takes A/,
  ],
  "a line of which a colleague has changed only a neighbour": [
    [apiEnv("A=1\nB=1"), apiEnv("A=2\nB=1", "bob"), apiEnv("A=2\nB=2", "bob")],
    /^takes B .* of ann;/,
  ],
});

const passes = (...deploys: Deploys) => [deploys, ""] as const;

table("the guard passes", textsOf, {
  "the first deploy": passes(dotenv("DB=a")),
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

const stored = { stored: { DB: "a" } };

table(
  "the mildest setting that refuses",
  (deploys: Deploys) =>
    findingsOf(deploys).map(({ isOptIn }) => (isOptIn ? "refuse-all" : "refuse")),
  {
    "a forgotten env file": [[envFile("prod.env", "DB=a"), dotenv("DB=b")], ["refuse"]],
    "a forgotten shell variable": [[{ shell: { DB: "a" } }, {}], ["refuse"]],
    "a shell that overrides a file": [[dotenv("DB=a"), { shell: { DB: "b" } }], ["refuse"]],
    "a colleague's other value": [[dotenv("DB=a"), dotenv("DB=b", "bob")], ["refuse"]],
    "a colleague's further line": [[apiEnv("A=1"), apiEnv("A=1\nB=1", "bob")], ["refuse"]],
    "a colleague's missing line": [[apiEnv("A=1\nB=1"), apiEnv("A=1", "bob")], ["refuse"]],
    "a colleague's first private file": [[ci, apiEnv("A=1")], ["refuse-all"]],
    "a line that a file adds to an import": [
      [
        { ...imported, ...ci },
        { ...imported, ...apiEnv("A=dev\nDEBUG=1") },
      ],
      ["refuse-all"],
    ],
    "a colleague's line in the file that one has changed last": [
      [apiEnv("A=1\nB=1"), apiEnv("A=2\nB=1", "bob"), apiEnv("A=2\nB=2", "bob")],
      ["refuse-all"],
    ],
    "a value that the shell adds": [[ci, { shell: { DB: "a" } }], ["refuse-all"]],
    "a shell that overrides the store": [
      [
        { ...ci, ...stored },
        { ...stored, shell: { DB: "b" } },
      ],
      ["refuse-all"],
    ],
    "the loss of a removed import": [
      [{ ...ci, imported: { ".env": "TAG=5" } }, ci],
      ["refuse-all"],
    ],
  },
);
