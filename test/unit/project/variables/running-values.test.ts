import { table } from "../../../support/tables.ts";
import {
  apiEnv,
  ci,
  dotenv,
  envFile,
  imports,
  play,
  type Step,
  set,
  unset,
} from "./recorded/history.ts";

const environmentOf = (name: string) => (steps: readonly Step[]) =>
  play(steps).reading.model.services.find((service) => service.name === name)?.fields.environment;
const referenced = (steps: readonly Step[]) => environmentOf("web")(steps)?.["DB"] ?? undefined;
const shell = (DB: string, by = "CI:/1") => ({ by, shell: { DB } });
const git = { files: { "git.env": "A=git" } };

table("the value after a private file's deploys", referenced, {
  "reaches CI": [[dotenv("DB=a"), ci], "a"],
  "follows an edit": [[dotenv("DB=a"), dotenv("DB=b"), ci], "b"],
  "follows an edit back": [[dotenv("DB=a"), dotenv("DB=b"), dotenv("DB=a")], "a"],
  "goes with its line": [[dotenv("DB=a"), dotenv(""), ci], undefined],
  "returns with its line": [[dotenv("DB=a"), dotenv(""), dotenv("DB=a")], "a"],
  "stays as `set` has made it": [[dotenv("DB=a"), set({ DB: "b" }), dotenv("DB=a")], "b"],
  "stays so without the line": [[dotenv("DB=a"), set({ DB: "b" }), dotenv("")], "b"],
  "yields to a later edit": [[dotenv("DB=a"), set({ DB: "b" }), dotenv("DB=c"), ci], "c"],
  "stays as `unset` has left it": [[dotenv("DB=a"), unset("DB"), dotenv("DB=a")], undefined],
  "is not uncovered by `unset`": [[dotenv("DB=a"), set({ DB: "b" }), unset("DB"), ci], undefined],
  "stays against a stale copy": [
    [dotenv("DB=a"), dotenv("DB=a", "bob"), dotenv("DB=b"), dotenv("DB=a", "bob")],
    "b",
  ],
  "stays against a copy that has caught up too late": [
    [dotenv("DB=a"), dotenv("DB=a", "bob"), dotenv("DB=b"), dotenv("DB=c"), dotenv("DB=b", "bob")],
    "c",
  ],
  "stays against a file whose import was replaced": [
    [dotenv("DB=a"), imports(".env", "DB=b"), set({ DB: "c" }), dotenv("DB=b")],
    "c",
  ],
  "stays imported against every edit of a development file": [
    [imports(".env", "DB=live"), dotenv("DB=dev"), dotenv("DB=dev2")],
    "live",
  ],
  "stays imported when its line is deleted": [
    [dotenv("DB=a"), imports(".env", "DB=a"), dotenv("")],
    "a",
  ],
  "follows an edit of the imported file": [
    [imports(".env", "DB=a"), dotenv("DB=a"), dotenv("DB=b")],
    "b",
  ],
  "stays against a repeated import": [
    [imports(".env", "DB=a"), set({ DB: "b" }), imports(".env", "DB=a"), ci],
    "b",
  ],
  "follows a reference": [[dotenv("P=a\nDB=x:$P"), set({ P: "b" }), dotenv("P=a\nDB=y:$P")], "y:b"],
  "stays with temporary files": [
    [envFile("../t1", "DB=a"), set({ DB: "b" }), envFile("../t2", "DB=a")],
    "b",
  ],
  "is not that of a file which the deploy does not read": [
    [imports(".env", "DB=live"), envFile("test.env", "DB=test"), dotenv("DB=live", "bob")],
    "live",
  ],
});

table("the value after a shell's deploys", referenced, {
  "lasts for one deploy": [[dotenv("DB=a"), shell("b", "ann"), {}], "a"],
  "overrides the store again and again": [[set({ DB: "a" }), shell("b"), shell("b")], "b"],
  "stays as `set` has made it": [[shell("a"), set({ DB: "b" }), shell("a")], "b"],
  "stays so after a job without it": [[shell("a"), set({ DB: "b" }), ci, shell("a")], "b"],
  "stays so against another shell": [[shell("a"), set({ DB: "b" }), shell("a", "bob")], "b"],
  "stays as a file has made it": [[shell("a"), dotenv("DB=b"), shell("a")], "b"],
  "yields to a new value": [[shell("a"), set({ DB: "b" }), shell("c")], "c"],
  "can be an earlier stored one": [[dotenv("DB=a"), dotenv("DB=b"), shell("a"), shell("a")], "a"],
  "is the shell's again after `unset`": [
    [shell("a"), set({ DB: "b" }), unset("DB"), shell("a")],
    "a",
  ],
});

table("the variables of an env_file", environmentOf("api"), {
  "keep a line that a colleague's copy lacks": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1", "bob")],
    { A: "1", B: "1" },
  ],
  "do not regain a line from a stale copy": [
    [apiEnv("A=1\nB=1"), apiEnv("A=1\nB=1", "bob"), apiEnv("A=1"), apiEnv("A=1\nB=1", "bob")],
    { A: "1" },
  ],
  "get the edited lines of a stale copy": [
    [apiEnv("A=1\nB=1"), set({ A: "2" }), apiEnv("A=1\nB=2")],
    { A: "2", B: "2" },
  ],
  "fall back on Git after `unset`": [[git, set({ A: "1" }), unset("A"), git], { A: "git" }],
  "do so after an import too": [[git, imports("git.env", "A=1"), unset("A"), git], { A: "git" }],
  "lose Git's with --from-files": [[git, unset("A", true), git], {}],
  "may have names that `skep env` refuses": [
    [apiEnv("1A=x\nCOMPOSE_FILE=f"), ci],
    { "1A": "x", COMPOSE_FILE: "f" },
  ],
});

const copy = (Text: string, Owner = "ann"): Step => ({
  released: { Files: [{ Kind: "dotenv", Path: ".env", Text, Owner }] },
});

table("the value after a release that has a copy of the file", referenced, {
  "reaches CI": [[copy("DB=a"), ci, ci], "a"],
  "follows its owner's edit": [[copy("DB=a"), ci, dotenv("DB=b")], "b"],
  "stays as `set` has made it before": [[set({ DB: "b" }), copy("DB=a"), dotenv("DB=a")], "b"],
  "stays as `set` makes it": [[copy("DB=a"), set({ DB: "b" }), dotenv("DB=a")], "b"],
  "stays against a second checkout's outdated copy": [
    [copy("DB=a"), dotenv("DB=b"), dotenv("DB=a", "bob")],
    "b",
  ],
  "stays imported": [[imports(".env", "DB=live"), copy("DB=live"), dotenv("DB=dev")], "live"],
  "stays against that release's shell": [
    [{ released: { Shell: { DB: "a" } } }, set({ DB: "b" }), shell("a")],
    "b",
  ],
  "is still CI's after a deploy of the unchanged file": [
    [
      {
        released: {
          Shell: { DB: "live" },
          Files: [{ Kind: "dotenv", Path: ".env", Text: "DB=dev", Owner: "ann" }],
        },
      },
      dotenv("DB=dev"),
      shell("live"),
    ],
    "live",
  ],
  "is Git's once that tracks the file": [
    [
      { released: { Files: [{ Kind: "dotenv", Path: "git.env", Text: "DB=a", Owner: "" }] } },
      envFile("git.env", "DB=b"),
    ],
    "b",
  ],
});
