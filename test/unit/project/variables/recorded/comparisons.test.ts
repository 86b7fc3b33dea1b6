import { noImports } from "../../../../../src/api/wire/variables.ts";
import { noContext } from "../../../../../src/project/semantics/draft.ts";
import { readCheckout } from "../../../../../src/project/variables/read-checkout.ts";
import { secretVersions } from "../../../../../src/project/variables/recorded/build-records.ts";
import { composeFileHasEffect } from "../../../../../src/project/variables/recorded/changed-sources.ts";
import type { InputGroups } from "../../../../../src/project/variables/recorded/input-groups.ts";
import { pendingVariables } from "../../../../../src/project/variables/recorded/pending.ts";
import { table } from "../../../../support/tables.ts";

const compose = `
services:
  web: { image: "web:$TAG", environment: [DB] }
  api: { build: { context: ., secrets: [key] }, environment: [LEVEL] }
secrets: { key: { environment: KEY } }`;
const context = { ...noContext, stack: "s" };
const services = ["s_web", "s_api"];

interface Sources {
  readonly shell?: Record<string, string>;
  readonly stored?: Record<string, string>;
  readonly envFile?: readonly [path: string, text: string];
}

function read(
  { shell = {}, stored = {}, envFile: [path, text] = [".env", ""] }: Sources,
  Imports = noImports,
) {
  const checkout = {
    sources: [{ file: "compose.yaml", text: compose }],
    folder: "/p",
    folderInRepository: "",
    owner: "me",
    isTracked: () => false,
    lacksDotenv: false,
    envFiles: [{ file: `/p/${path}`, text: `TAG=1\nKEY=k\n${text}` }],
    shell: (name: string) => shell[name],
    readBytes: () => undefined,
    readText: () => undefined,
  };
  return readCheckout(checkout, { Stored: stored, Release: 0, Hidden: [], Imports }, () => context);
}

function groupsOf(deployed: Sources): InputGroups {
  return [{ services, inputs: read(deployed).inputs }];
}

table(
  "a compose file that is left out",
  (Text: string | undefined) => {
    const reading = read({});
    const recorded = Text === undefined ? [] : [{ Kind: "compose", Path: "/p/b", Text, Owner: "" }];
    const inputs = { ...reading.inputs, Files: [...reading.inputs.Files, ...recorded] };
    return composeFileHasEffect({ reading, groups: [{ services, inputs }] }, "b");
  },
  {
    "matters if it sets something": ["services: { web: { user: www } }", true],
    "matters if it only has a build argument": [
      "services: { api: { build: { args: [A=1] } } }",
      true,
    ],
    "matters if it is not recorded": [undefined, true],
    "does not matter if it is empty": ["services: {}", false],
    "does not matter if the others say the same": [
      "services: { web: { environment: [DB] } }",
      false,
    ],
  },
);

table(
  "pending variables",
  ([deployed, Stored]: [Sources, Record<string, string>]) => {
    const groups = groupsOf(deployed);
    return Object.fromEntries(pendingVariables(groups, { ...groups[0].inputs, Stored }, context));
  },
  {
    "are none after a deploy": [[{ stored: { DB: "a" } }, { DB: "a" }], {}],
    "are each for their own services": [
      [{}, { DB: "a", KEY: "b", OTHER: "c" }],
      { DB: ["s_web"], KEY: ["s_api"] },
    ],
    "are not those that a file gave already": [[{}, { TAG: "1", DB: "a" }], { DB: ["s_web"] }],
    "include those that a shell has overridden": [
      [{ stored: { DB: "a" }, shell: { DB: "b" } }, { DB: "a" }],
      { DB: ["s_web"] },
    ],
    "include removed ones": [[{ stored: { LEVEL: "a" } }, {}], { LEVEL: ["s_api"] }],
  },
);

table(
  "a build secret gets a version",
  ([last, now]: [Sources, Sources]) =>
    "KEY" in
    secretVersions({ reading: read(now, read(last).inputs.Imports), groups: groupsOf(last) }),
  {
    "when its stored value changes": [[{}, { stored: { KEY: "new" } }], true],
    "when a stored part of it changes": [
      [
        { envFile: [".env", "KEY=x$PART"] },
        { envFile: [".env", "KEY=x$PART"], stored: { PART: "b" } },
      ],
      true,
    ],
    "not when the value that it has is stored": [[{}, { stored: { KEY: "k" } }], false],
    "not from the shell": [[{ shell: { KEY: "job1" } }, { shell: { KEY: "job2" } }], false],
    "not from a private file": [[{}, { envFile: [".env", "KEY=mine"] }], false],
  },
);
