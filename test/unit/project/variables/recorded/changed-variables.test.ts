import { table } from "../../../../support/tables.ts";
import { apiEnv, ci, dotenv, envFile, imports, play, type Step, set } from "./history.ts";

const textsOf = (steps: readonly Step[]) =>
  play(steps)
    .findings.map(({ name = "notice", text }) => `${name} ${text}`)
    .join("\n");

const imported = [imports(".env", "TAG=5"), imports("api.env", "A=live")];
const clear = { kind: "clear" } as const;

table("an answer is needed for", textsOf, {
  "a colleague's other value": [
    [dotenv("DB=a"), dotenv("DB=b", "bob")],
    /^values:\.env changes DB with this checkout's private \.env, .*; to keep what runs, deploy without your \.env$/,
  ],
  "a colleague's other default": [
    [apiEnv(`A=\${X:-1}`), apiEnv(`A=\${X:-2}`, "bob")],
    /^values:api\.env changes A /,
  ],
  "a checkout that has deployed without the file before": [
    [ci, {}, apiEnv("DEBUG=1")],
    /^values:api\.env changes DEBUG /,
  ],
  "what a development file adds to an import": [
    [...imported, ci, { files: { ".env": "TAG=dev\nDB=dev", "api.env": "A=dev\nDEBUG=1" } }],
    /^values:\.env changes DB .*\nvalues:api\.env changes DEBUG [^\n]*$/,
  ],
  "that also if some of its lines have agreed before": [
    [imports("api.env", "A=live\nB=1"), ci, apiEnv("A=dev\nB=1"), apiEnv("A=dev\nB=1\nDEBUG=1")],
    /^values:api\.env changes DEBUG /,
  ],
  "a file that has only had a part of the values": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1", "bob"), apiEnv("A=dev", "bob")],
    /^values:api\.env changes A /,
  ],
  "a file that has only supplied a build's token": [
    [ci, dotenv("KEY=mine"), dotenv("KEY=mine\nDB=dev")],
    /^values:\.env changes DB /,
  ],
  "a second file of a checkout that shares the stack": [
    [dotenv("DB=a"), ci, { files: { ".env": "DB=a", "api.env": "DEBUG=1" } }],
    /^values:api\.env changes DEBUG /,
  ],
  "the edit of an outdated copy": [
    [dotenv("DB=a"), dotenv("DB=b"), dotenv("DB=a", "bob"), dotenv("DB=dev", "bob")],
    /^values:\.env changes DB /,
  ],
  "a file that has become empty": [
    [dotenv("DB=a"), dotenv("DB=a", "CI:/1"), dotenv("", "CI:/2")],
    /^values:\.env changes DB /,
  ],
  "a private file that overrides Git": [
    [{ ...ci, files: { "git.env": "A=0" } }, { files: { "git.env": "A=0", "api.env": "A=1" } }],
    /^values:api\.env changes A /,
  ],
  "a private file in place of CI's shell": [
    [{ ...ci, shell: { DB: "a" } }, dotenv("DB=dev")],
    /^values:\.env changes DB /,
  ],
  "a line that only this deploy's shell covers": [
    [dotenv("DB=a"), { ...dotenv("DB=dev", "bob"), shell: { DB: "a" } }],
    /^values:\.env changes DB /,
  ],
  "another's value after an accepted addition": [
    [apiEnv("PW=live"), apiEnv("X=1", "bob"), apiEnv("PW=dev\nX=2", "bob")],
    /^values:api\.env changes PW with/,
  ],
  "a copy that was equal only because the store overrides its line": [
    [
      apiEnv("A=1\nB=1"),
      set({ A: "3" }),
      apiEnv("A=dev\nB=1", "bob"),
      apiEnv("A=dev\nB=dev", "bob"),
    ],
    /^values:api\.env changes B /,
  ],
  "a private file that is stored for a service that the deploy skips": [
    [apiEnv("A=1"), { ...apiEnv("A=2", "bob"), only: ["s_web"] }],
    /^values:api\.env changes A /,
  ],
  "a deploy without the files of an emptied store": [
    [{ files: { ".env": "DB=a", "api.env": "A=1" } }, clear, ci],
    /^values:\.env has no values .*\nvalues:api\.env has no values [^\n]*$/,
  ],
  "a variable that an earlier .env had, but did not use": [
    [
      {
        released: {
          Files: [{ Kind: "dotenv", Path: ".env", Text: "", Owner: "ann", OmittedNames: ["DB"] }],
        },
      },
      ci,
    ],
    /^values:\.env has no value for DB, /,
  ],
});

table("a notice tells of", textsOf, {
  "a variable that only the last shell had": [[{ shell: { DB: "a" } }, {}], /^notice lacks DB, /],
  "a forgotten shell variable that an import also has": [
    [...imported, { ...ci, shell: { TAG: "7" } }, {}],
    /^notice lacks TAG, which the last deploy took from the shell/,
  ],
});

const passes = (...steps: Step[]) => [steps, ""] as const;

table("the guard passes", textsOf, {
  "the first deploy": passes(dotenv("DB=a")),
  "the first file of the only checkout": passes({}, {}, dotenv("DB=a")),
  "a renamed file": passes(envFile("a.env", "DB=a"), ci, envFile("b.env", "DB=b")),
  "a shell that overrides a file": passes(dotenv("TAG=a"), { ...ci, shell: { TAG: "b" } }),
  "an edited file": passes(dotenv("DB=a"), ci, dotenv("DB=b")),
  "an edit after `env set`": passes(dotenv("DB=a"), ci, set({ DB: "b" }), dotenv("DB=c")),
  "a line that is added to a file in use": passes(apiEnv("A=1"), ci, apiEnv("A=1\nB=1")),
  "a line that is removed from it": passes(apiEnv("A=1\nB=1"), ci, apiEnv("A=1")),
  "a file that CI writes into a new folder": passes(
    dotenv("DB=a", "CI:/1"),
    {},
    dotenv("DB=b", "CI:/2"),
  ),
  "a colleague's equal copy": passes(apiEnv("A=1"), apiEnv("A='1'", "bob")),
  "the edit of a copy that was equal": passes(
    apiEnv("A=1"),
    apiEnv("A=1", "bob"),
    apiEnv("A=2\nB=1", "bob"),
  ),
  "a stale copy": passes(
    dotenv("DB=a"),
    dotenv("DB=a", "bob"),
    dotenv("DB=b"),
    dotenv("DB=a", "bob"),
  ),
  "an outdated copy that is new to the stack": passes(
    dotenv("DB=a"),
    dotenv("DB=b"),
    dotenv("DB=a", "bob"),
  ),
  "a colleague's commit": passes(
    { files: { "git.env": "A=0\nB=0" } },
    { by: "bob", files: { "git.env": "A=1\nC=1" } },
  ),
  "a line that nothing uses": passes(dotenv("X=1"), dotenv("X=2\nY=$X", "bob")),
  "a line that `env set` overrides": passes(apiEnv("A=1"), set({ A: "3" }), apiEnv("A=2", "bob")),
  "a line that repeats a default": passes(ci, dotenv("TAG=1")),
  "a new value from the shell": passes({ ...ci, shell: { TAG: "2" } }, { shell: { TAG: "3" } }),
  "the same value from elsewhere": passes({ shell: { DB: "a" } }, dotenv("DB=a", "bob")),
  "what `skep env` has stored since": passes({ shell: { DB: "a" } }, set({ DB: "b" }), {}),
  "the shell's variable of a skipped service": passes({ shell: { TAG: "2" } }, { only: ["s_api"] }),
  "a build's token": passes(dotenv("KEY=token"), dotenv("KEY=mine", "bob")),
  "temporary files": passes(envFile("../t1", "DB=a"), ci, envFile("../t2", "DB=b")),
  "the file that fills an emptied store again": passes(dotenv("DB=a"), ci, clear, dotenv("DB=a")),
});

table("the env files that a deploy misses", (steps: Step[]) => play(steps).missedFiles, {
  "include a forgotten one": [
    [envFile("prod.env", "DB=a"), { files: { ".env": "DB=b", "prod.env": "DB=a" } }],
    ["prod.env"],
  ],
  "include one for which Git has a default": [
    [envFile("prod.env", "DB=a"), { ...envFile("git-dev.env", "DB=b"), by: "bob" }],
    ["prod.env"],
  ],
  "exclude one whose values stay": [[envFile("prod.env", "DB=a"), dotenv("DB=a", "bob")], []],
  "exclude one that the store supplies": [[envFile("prod.env", "DB=a"), ci], []],
  "exclude one that only skipped services use": [
    [envFile("prod.env", "DB=a"), { ...dotenv("DB=b", "bob"), only: ["s_api"] }],
    [],
  ],
});
