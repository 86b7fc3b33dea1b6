import { noContext } from "../../../../src/project/semantics/draft.ts";
import { valuesIn } from "../../../../src/project/variables/env-texts.ts";
import {
  inferFiles,
  withInferredValues,
} from "../../../../src/project/variables/migrations/infer-files.ts";
import type { ProjectSource } from "../../../../src/project/variables/read-inputs.ts";
import { table } from "../../../support/tables.ts";

const context = { ...noContext, stack: "s" };
const fileOf = (services: string | string[]) =>
  `services: {${[services]
    .flat()
    .map((keys, at) => `s${at}: {image: x, ${keys}}`)
    .join(", ")}}`;
const texts: Record<string, string> = {
  "/p/here.env": "H=1",
  "/p/base.yml": fileOf("env_file: a.env"),
};
const sourceOf = (services: string | string[]): ProjectSource => ({
  folder: "/p",
  sources: [{ file: "f", text: fileOf(services) }],
  envFiles: [],
  shell: () => undefined,
  readBytes: () => undefined,
  readText: (path) => texts[path],
});
const releaseOf = (services: string | string[]) => ({
  Compose: fileOf(services),
  Stored: {},
  Release: 1,
  Hidden: [],
  Imports: { Files: [], Marks: {} },
});
const infer = ([written, released]: [string | string[], string | string[]]) =>
  inferFiles(sourceOf(written), true, releaseOf(released), context);
const nothing = { files: [], unknown: [] };
const dotenv = (Text: string, ...unknown: string[]) => ({
  files: [{ Kind: "dotenv", Path: ".env", Text, Owner: "" }],
  unknown,
});

table("the .env of a release without inputs", infer, {
  "has the values between literal texts": [
    ["user: u-$A-$B-z", "user: u-1-2-3-z"],
    dotenv("A='1'\nB='2-3'\n"),
  ],
  "has an item of a list": [["command: [run, $A]", "command: [run, fast]"], dotenv("A='fast'\n")],
  "names the variables of new fields as unknown": [
    ["user: $A, hostname: $B", "user: ann"],
    dotenv("A='ann'\n", "B"),
  ],
  "has no default": [[`user: '\${A:-ann}'`, "user: ann"], nothing],
});

table("a release tells no value", infer, {
  "if it is no valid YAML": [["user: $A", "user: ann, user: bob"], nothing],
  "by a text with another beginning": [["user: u-$A", "user: v-1"], nothing],
  "by a text with another end": [["user: $A-z", "user: 1-y"], nothing],
  "by a text without the separator": [["user: $A-$B", "user: ann"], nothing],
  "by an empty field": [["user: $A", "user: null"], nothing],
  "by a field of another type": [["user: $A", "user: [ann]"], nothing],
  "by a list of another length": [["command: [$A]", "command: [run, fast]"], nothing],
  "by a folder that has become a volume": [
    ["volumes: ['./$A:/d']", "volumes: [{type: volume, source: /p/d, target: /d}]"],
    nothing,
  ],
  "by a build": [["build: {target: $A}", "build: {target: prod}"], nothing],
});

const user = "env_file: a.env";
const env = (pairs: string) => `environment: {${pairs}}`;
const envFile = (Text: string) => ({
  files: [{ Kind: "env", Path: "a.env", Text, Owner: "" }],
  unknown: [],
});

table("a missing env file of such a release", infer, {
  "has what its users agree on": [
    [
      [user, user],
      [env("A: x, B: p"), env("A: x, B: q")],
    ],
    envFile("A='x'\n"),
  ],
  "ignores a new user": [[[user, user], env("A: x")], envFile("A='x'\n")],
  "has nothing that another file gives": [["env_file: [a.env, here.env]", env("H: '1'")], nothing],
  "has no quotes if it is raw": [
    ["env_file: [{path: a.env, format: raw}]", env("A: x")],
    envFile("A=x\n"),
  ],
  "has quotes beside a raw file": [
    ["env_file: [a.env, {path: here.env, format: raw}]", env("A: x")],
    envFile("A='x'\n"),
  ],
});

// The values that the release had in place of those of a local file.
function differences(...[source, files, ...rest]: Parameters<typeof withInferredValues>) {
  const local = valuesIn(files[0]?.Text ?? "");
  const inferred = valuesIn(withInferredValues(source, files, ...rest)[0]?.Text ?? "");
  return [...inferred].flatMap(([name, value]) => (local.get(name) === value ? [] : name));
}

table(
  "a checkout's env file",
  ([Path, Text]: [string, string]) =>
    differences(
      sourceOf(["extends: {file: base.yml, service: s0}", "env_file: b.env"]),
      [{ Kind: Path === ".env" ? "dotenv" : "env", Path, Text, Owner: "" }],
      releaseOf([env("A: a"), env("A: b")]),
      context,
    ),
  {
    "may agree with such a release": [["b.env", "A=b\nNEW=1"], []],
    "may differ from it": [["b.env", "A=a"], ["A"]],
    "may be named by an extended file": [["a.env", "A=b"], ["A"]],
    "is not compared with a file of another kind": [[".env", "A=c"], []],
  },
);

table(
  "a checkout's own env file, against a release without inputs,",
  ([Kind, Path, keys]: [string, string, string]) =>
    differences(
      sourceOf(keys),
      [{ Kind, Path, Text: "H=1", Owner: "ann" }],
      releaseOf("environment: {H: old}"),
      context,
    ),
  {
    "differs as the file of a service": [["env", "here.env", "env_file: here.env"], ["H"]],
    "differs as an --env-file": [["dotenv", "prod.env", "environment: {H: $H}"], ["H"]],
  },
);

table(
  "a checkout that has its .env",
  (keys: string) => inferFiles(sourceOf(keys), false, releaseOf("user: ann"), context),
  {
    "takes no value from the release": ["user: $A", nothing],
  },
);
