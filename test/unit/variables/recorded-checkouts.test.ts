import { hiddenValue } from "../../../src/api/syntax/diff-values.ts";
import type { InputFileJson, ValuesJson } from "../../../src/api/wire/variables.ts";
import { noContext } from "../../../src/project/meaning/draft.ts";
import { checkoutNotes } from "../../../src/project/variables/checkout-notes.ts";
import { noInputs } from "../../../src/project/variables/plan-change.ts";
import { type Checkout, readCheckout } from "../../../src/project/variables/read-checkout.ts";
import { having, table } from "../../support/tables.ts";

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

table("the env files of a deploy", read, {
  "are kept after the project has moved": [
    { keys: "env_file: a.env", former, checkout: { folderInRepository: "sub" } },
    having({ kept: former }),
  ],
  "are not taken from another path": [{ keys: "env_file: b.env", former }, having({ kept: [] })],
  "include no extended file": [
    { keys: "extends: {file: base.yml, service: a}" },
    having({ own: [] }),
  ],
  "stay for an inactive service": [
    { rest: "  b: {image: x, profiles: [p], env_file: a.env}", former },
    records(...former),
  ],
  "go if nothing needs them": [{ former }, records()],
  "are one if the second is a fallback": [
    {
      dotenv: "",
      checkout: {
        envFiles: [
          { file: "/.env", text: "A=1" },
          { file: "/p/.env", text: "A=2", isFallback: true },
        ],
      },
    },
    records({ Kind: "dotenv", Text: "A=1\n" }),
  ],
  "keep their owner with the same values": [
    { dotenv: "A=1", former: dotenvOf("A=1") },
    records({ Owner: "bob" }),
  ],
  "report a colleague's value": [
    { dotenv: "A=2", former: dotenvOf("A=1") },
    having({ replaced: [{ path: ".env", owner: "bob", names: ["A"] }] }),
  ],
  "do not report one's own": [
    { dotenv: "A=2", former: dotenvOf("A=1", "ann") },
    having({ replaced: [] }),
  ],
  "do not report one that the shell overrides": [
    { dotenv: "A=2", former: dotenvOf("A=1"), shell: { A: "3" } },
    having({ replaced: [] }),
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
  "warn of other compose files in the missing .env": [
    { former: dotenvOf("COMPOSE_FILE=g.yml") },
    having({ warnings: [/COMPOSE_FILE=g.yml/] }),
  ],
  "do not warn of the same files": [{ former: dotenvOf("COMPOSE_FILE=f.yml") }, silent],
});
