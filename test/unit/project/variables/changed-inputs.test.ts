import type { ContainerSpecJson, ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import type { InputsJson } from "../../../../src/api/wire/variables.ts";
import { noContext } from "../../../../src/project/semantics/draft.ts";
import {
  differingNames,
  finalizeInputs,
  noInputs,
} from "../../../../src/project/variables/changed-inputs.ts";
import { patchSpec } from "../../../../src/project/variables/recorded/patch-spec.ts";
import { readChange } from "../../../../src/project/variables/recorded/read-change.ts";
import { having, type Parts, partOf, refused, table } from "../../../support/tables.ts";

const file = (Kind: string, Path: string, Text: string) => ({ Kind, Path, Text, Owner: "" });
const withText = (text: string) => ({
  ...noInputs,
  Stored: { B: "9" },
  Files: [file("env", "a", text), file("env", "b", "C=1"), file("other", "a", "")],
});

table(
  "the variables that differ between releases",
  (text: string) => differingNames(withText("A=1\nB=1"), withText(text)),
  {
    "include one of an env file": ["A=2\nB=1", ["A"]],
    "exclude one that is overridden": ["A=1\nB=2", []],
  },
);

table(
  "the inputs after a change of A",
  (given: Partial<InputsJson>) => finalizeInputs("s", { ...noInputs, ...given }, ["A"]),
  {
    "lose the shell's value of it": [
      { Shell: { A: "1", B: "2" } },
      having({ Shell: { A: undefined, B: "2" } }),
    ],
    "take only compose files as public": [
      {
        Stored: { A: "1", B: "2" },
        Files: [file("compose", "f", "user: 1"), file("env", "a", "B=2")],
      },
      having({ PublicNames: ["A"] }),
    ],
  },
);

function change(keys: string) {
  const Files = [
    file("compose", "f", `services: {a: {image: '\${I:?}', ${keys}}}`),
    file("dotenv", ".env", "I=x"),
    file("env", "a.env", "V=0"),
  ];
  const from = { ...noInputs, Folder: "/p", Files, Stored: { V: "1", W: "1" } };
  return readChange(
    { inputs: from, services: ["s_a"] },
    { ...from, Stored: { V: "new", W: "1" }, Changed: ["V"] },
    {
      ...noContext,
      stack: "s",
    },
  );
}

table("a variable that is set", change, {
  "is unused if nothing names it": ["environment: [A=1]", having({ unused: ["V"] })],
  "is used by a key": ["user: $V", having({ unused: [] })],
  "is used by an env file": ["env_file: a.env", having({ unused: [] })],
  "needs a deploy for a folder of the project": [
    "volumes: [./$V:/d]",
    having({ blocker: /files that service a mounts/ }),
  ],
  "also for one in the home": [
    "volumes: [~/$V:/d]",
    having({ blocker: /files that service a mounts/ }),
  ],
  "is warned of like in a deploy": ["depends_on: [$V]", having({ warnings: [/no service new/] })],
  "must be valid in its field": ["deploy: {replicas: $V}", refused(/whole number/)],
});

const specOf = (given: Parts<ContainerSpecJson>) =>
  partOf<ServiceSpecJson>({ TaskTemplate: { ContainerSpec: { Image: "x", ...given } } });

table(
  "a service that was changed by hand",
  ([Env, ...named]: [string[], ...string[]]) =>
    patchSpec(
      specOf({ Env: ["A=hand"], User: "hand", Dir: "/" }),
      specOf({ Env: ["A=1"], Dir: "/" }),
      specOf({ Env }),
      named,
    ).TaskTemplate.ContainerSpec,
  {
    "keeps what the change does not touch": [
      [["A=1", "B=2"]],
      { Image: "x", User: "hand", Env: ["A=hand", "B=2"] },
    ],
    "gets a named variable back": [[["A=1"], "A"], having({ Env: ["A=1"] })],
    "loses a removed variable": [[[]], having({ Env: [] })],
  },
);
