import { hiddenValue } from "../../../../src/api/syntax/diff-values.ts";
import type { InputFileJson, ValuesJson } from "../../../../src/api/wire/variables.ts";
import { noContext } from "../../../../src/project/semantics/draft.ts";
import { noInputs } from "../../../../src/project/variables/changed-inputs.ts";
import { checkoutNotes } from "../../../../src/project/variables/checkout-notes.ts";
import { readCheckout } from "../../../../src/project/variables/read-checkout.ts";
import type { Checkout } from "../../../../src/project/variables/read-inputs.ts";
import { having, table } from "../../../support/tables.ts";

interface Given {
  readonly keys?: string;
  readonly rest?: string;
  readonly dotenv?: string;
  readonly shell?: ValuesJson;
  readonly stored?: ValuesJson;
  readonly former?: InputFileJson[];
  readonly released?: string;
  readonly checkout?: Partial<Checkout>;
}

function read({
  keys = "user: $A",
  rest = "",
  dotenv,
  shell = {},
  stored = {},
  former = [],
  released = "",
  ...given
}: Given) {
  const checkout: Checkout = {
    folder: "/p",
    folderInRepository: "",
    owner: "ann",
    isTracked: () => false,
    sources: [{ file: "f.yml", text: `services:\n  a: {image: x, ${keys}}\n${rest}` }],
    envFiles: [{ file: "/p/.env", text: dotenv ?? "" }],
    lacksDotenv: dotenv === undefined,
    shell: (name) => shell[name],
    readBytes: () => undefined,
    readText: (path) => (path === "/p/base.yml" ? "services: {a: {image: x}}" : undefined),
    ...given.checkout,
  };
  const cluster = {
    Stored: stored,
    Release: 1,
    Hidden: [],
    Imports: { Files: [], Marks: {} },
    Compose: released,
    Inputs: { ...noInputs, Files: former },
  };
  const reading = readCheckout(checkout, cluster, () => ({ ...noContext, stack: "s" }));
  return { ...reading, ...checkoutNotes(checkout, reading) };
}

const dotenvOf = (Text: string, Owner = "bob") => [{ Kind: "dotenv", Path: ".env", Text, Owner }];
const former = [{ Kind: "env", Path: "a.env", Text: "A=1", Owner: "bob" }];
const records = (...files: object[]) =>
  having({ inputs: { Files: [{ Kind: "compose" }, ...files] } });
const stores = (...Files: object[]) => having({ inputs: { Imports: { Files } } });

table("the env files of a deploy", read, {
  "are kept after the project has moved": [
    { keys: "env_file: ../a.env", former, checkout: { folderInRepository: "sub" } },
    stores({ Path: "../a.env", Values: { A: "1" } }),
  ],
  "are not taken from another path": [
    { keys: "env_file: b.env", former },
    having({ ownFiles: { retained: [] } }),
  ],
  "include no extended file": [
    { keys: "extends: {file: base.yml, service: a}", dotenv: "" },
    having({ ownFiles: { local: [{ Path: ".env" }] } }),
  ],
  "stay for an inactive service": [
    { rest: "  b: {image: x, profiles: [p], env_file: a.env}", former },
    records({ Path: "a.env", Text: "" }),
  ],
  "go if nothing needs them": [{ former }, records()],
  "begin with a fallback": [
    {
      dotenv: "",
      checkout: {
        envFiles: [
          { file: "/.env", text: "A=1" },
          { file: "/p/.env", text: "A=2", isFallback: true },
        ],
      },
    },
    records({ Path: ".env" }, { Path: "../.env" }),
  ],
  "are recorded without a huge compose file": [
    { dotenv: "A=1", rest: "#".repeat(512 * 1024) },
    having({ inputs: { Files: [{ Kind: "dotenv" }] } }),
  ],
});

table(
  "a value of the shell",
  (given: Given) => read({ shell: { A: "t0ken" }, ...given }).inputs.Shell,
  {
    "is hidden if only a build gets it": [{ keys: "build: {args: [T=$A]}" }, { A: hiddenValue }],
    "is hidden if only a secret gets it": [
      { keys: "secrets: [k]", rest: "secrets: {k: {environment: A}}" },
      { A: hiddenValue },
    ],
    "is recorded if a service shows it anyway": [
      { keys: "user: $A, build: {args: [T=$A]}" },
      { A: "t0ken" },
    ],
    "is recorded if it names the project": [
      { keys: "build: {args: [T=$COMPOSE_PROJECT_NAME]}", shell: { COMPOSE_PROJECT_NAME: "shop" } },
      { COMPOSE_PROJECT_NAME: "shop" },
    ],
  },
);

const silent = having({ lines: [], warnings: [] });
const stored = { A: "1" };

table("the notes of a deploy", read, {
  "name a missing env file": [
    { keys: "env_file: a.env", stored },
    having({ lines: [/stand in for a.env$/] }),
  ],
  "name no optional one": [{ keys: "env_file: [{path: a.env, required: false}]", stored }, silent],
  "warn that the shell overrides a stored value": [
    { stored, shell: { A: "2" } },
    having({ warnings: [/overrides the stored A,/] }),
  ],
  "warn of values that an old release does not show": [
    { keys: "user: $A, hostname: $B", released: "services: {a: {user: ann}}" },
    having({ warnings: [/whether that had B;/] }),
  ],
});

const withEnvFile = (text: string) => ({
  keys: "env_file: a.env",
  checkout: { readText: () => text },
  former,
});

table("the owner of an env file", read, {
  "is the checkout, which sends no text": [withEnvFile("A=2"), records({ Owner: "ann", Text: "" })],
  "is Git if that tracks the file": [
    { ...withEnvFile("A=2"), checkout: { readText: () => "A=2", isTracked: () => true } },
    records({ Owner: "git" }),
  ],
  "stays Git in a checkout without git": [
    {
      keys: "env_file: a.env",
      former: [{ Kind: "env", Path: "a.env", Text: "A=1", Owner: "git" }],
      checkout: { readText: () => "A=2", isTracked: () => undefined },
    },
    records({ Owner: "git" }),
  ],
  "is found after the compose file has moved": [
    { former, keys: "env_file: ../a.env", checkout: { folderInRepository: "sub" } },
    records({ Path: "../a.env", Owner: "bob" }),
  ],
});

table("the variables that a release records", read, {
  "are the used ones and Compose's": [
    { dotenv: "A=1\nC=1\nCOMPOSE_X=1" },
    stores({ Text: "A=1\nCOMPOSE_X=1\n" }),
  ],
  "name the unused ones": [{ dotenv: "A=1\nC=1" }, records({ Text: "", OmittedNames: ["C"] })],
  "are the cluster's if the checkout has no .env": [
    { former: dotenvOf("A=1") },
    stores({ Values: { A: "1" } }),
  ],
  "are none for an empty .env": [{ dotenv: "" }, records({ Text: "" })],
  "keep several files apart": [
    {
      dotenv: "",
      checkout: {
        envFiles: [
          { file: "/p/a", text: "A=1" },
          { file: "/p/b", text: "A=2" },
        ],
      },
    },
    records({ Path: "a" }, { Path: "b" }),
  ],
  "include the files of inactive services": [
    {
      keys: "env_file: a.env",
      rest: "  b: {image: x, profiles: [p]}",
      former: [...former, { Kind: "env", Path: "b.env", Text: "", Owner: "" }],
    },
    records({ Path: "a.env" }, { Path: "b.env" }),
  ],
  "are public only if the file spells them out": [
    { stored: { A: "image", B: "hunter2" } },
    having({ inputs: { PublicNames: ["A"] } }),
  ],
  "hide the value of a secret": [
    {
      keys: "secrets: [k]",
      rest: "secrets: {k: {environment: A}}\nvolumes: {v: {name: $B}}",
      shell: { A: "hunter2", B: "disk" },
    },
    having({ inputs: { Shell: { A: hiddenValue, B: "disk" } } }),
  ],
});

table("the origin of a deploy's values", read, {
  "is named if a stored one differs": [
    { dotenv: "A=1\nB=1", stored: { A: "2", B: "1" } },
    having({ lines: [/^Kept A as stored, although this checkout's \.env differs/], warnings: [] }),
  ],
  "is named for a missing env file": [
    { keys: "env_file: a.env", former },
    having({ lines: [/^Kept the stack's a\.env/] }),
  ],
  "is not the shell for an unused variable": [
    { stored: { B: "1" }, shell: { B: "2" } },
    having({ warnings: [] }),
  ],
  "must exist": [
    { keys: "env_file: a.env" },
    having({ problems: { errors: [{ kind: "missing-file" }] } }),
  ],
  "may be the stored variables alone": [
    { keys: "env_file: a.env", stored: { A: "1" } },
    having({ problems: { errors: [] } }),
  ],
});

const envTexts: ValuesJson = { "/p/web.env": "WEB=0", "/p/db.env": "DB=0", "/p/.env": "" };

table(
  "the stored variables that reach a service",
  (file: string) =>
    read({
      keys: `user: $USED, env_file: [${file}]`,
      rest: "  db: {image: x, env_file: db.env}",
      stored: { WEB: "1", DB: "1", USED: "1", FREE: "1" },
      checkout: { readText: (path) => envTexts[path] },
    }).model.services[0]?.fields.environment,
  {
    "are those of its file, and those that nothing names": ["web.env", { WEB: "1", FREE: "1" }],
    "include those of the compose file with .env": [".env", { WEB: "1", USED: "1", FREE: "1" }],
    "are all if its file is missing": ["gone.env", { WEB: "1", DB: "1", USED: "1", FREE: "1" }],
    "do not grow by a missing optional file": [
      "web.env, {path: gone.env, required: false}",
      { WEB: "1", FREE: "1" },
    ],
  },
);
