import { must } from "../../../../src/base/assert.ts";
import type { ReleaseInputsInput } from "../../../../src/gen/skep/ReleaseInputs.ts";
import { changesSince, keptInputs } from "../../../../src/manager/kept-values/kept-inputs.ts";
import {
  keptConfig,
  keptText,
  keptValuesOf,
} from "../../../../src/manager/kept-values/kept-text.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { having, table } from "../../../support/tables.ts";

const inputsOf = (inputs: ReleaseInputsInput) =>
  must(completeObject("release", { id: "r", origin: { inputs } }).origin?.inputs, "the inputs");
const compose = {
  kind: "compose",
  text: "environment:\n  URL: pg://app:$PW@db/app\n  LOG: $LEVEL\n  FILE: production.log\n",
};
const imported = (values: Record<string, string>, path = ".env") => ({
  kind: "env",
  path,
  values,
  text: Object.entries(values)
    .map((entry) => `${entry.join("=")}\n`)
    .join(""),
});

type Values = Record<string, string>;

table(
  "an earlier setting with today's values",
  ([before, now, entry, running]: [Values, Values, string, string?]) => {
    const [earlier, today] = [
      inputsOf({ stored: before, files: [compose] }),
      inputsOf({ stored: now }),
    ];
    const [key = "", text = ""] = entry.split("=");
    const values = keptValuesOf(changesSince(earlier, today), earlier, today);
    return keptText({ key, text, running }, values).text;
  },
  {
    "has the variable of its name": [[{ PW: "a" }, { PW: "b" }, "PW=a"], "b"],
    "keeps a value that was given by hand": [[{ PW: "a" }, { PW: "b" }, "PW=x", "y"], "x"],
    "has a short value where the files refer to it": [
      [{ PW: "abc" }, { PW: "xyz" }, "URL=pg://app:abc@db/app"],
      "pg://app:xyz@db/app",
    ],
    "changes only the place that the running spec shows": [
      [{ PW: "app" }, { PW: "xyz" }, "URL=pg://app:app@db/app", "pg://app:xyz@db/app"],
      "pg://app:xyz@db/app",
    ],
    "has a long value anywhere": [
      [{ KEY: "leaked-key" }, { KEY: "fresh-key" }, "=login leaked-key"],
      "login fresh-key",
    ],
    "does not get a longer value twice": [
      [{ KEY: "leaked-key" }, { KEY: "leaked-key2" }, "=login leaked-key2"],
      "login leaked-key2",
    ],
    "has a value that has replaced a default": [
      [{}, { LEVEL: "debug" }, "LOG=info", "debug"],
      "debug",
    ],
    "goes back if it equals a short value by chance": [
      [{ LEVEL: "1" }, { LEVEL: "2" }, "VERSION=1", "2"],
      "1",
    ],
    "goes back if the files spell it out": [
      [{ STAGE: "production" }, { STAGE: "staging" }, "FILE=production.log"],
      "production.log",
    ],
    "keeps a value that another variable still has": [
      [
        { A: "same-for-both", B: "same-for-both" },
        { A: "rotated", B: "same-for-both" },
        "B=same-for-both",
      ],
      "same-for-both",
    ],
    "gets a removed variable back": [[{ PW: "a" }, {}, "PW=a"], "a"],
  },
);

table(
  "an earlier config with today's values",
  (text: string) => {
    const earlier = inputsOf({ stored: { PW: "leaked-key" }, files: [compose] });
    const today = inputsOf({ stored: { PW: "fresh-key" } });
    const values = keptValuesOf(changesSince(earlier, today), earlier, today);
    return keptConfig(Buffer.from(text), undefined, values).text;
  },
  {
    "has them if the compose file spells it out": [
      "#\nURL: pg://app:leaked-key",
      "#\nURL: pg://app:fresh-key",
    ],
    "goes back if it is a file": ["listen leaked-key", "listen leaked-key"],
  },
);

const envFile = (text: string, owner: string) => ({ kind: "env", path: ".env", text, owner });

table(
  "the inputs that a rollback records",
  ([earlier, today]: [ReleaseInputsInput, ReleaseInputsInput]) => {
    const { stored, shell, imports, files } = keptInputs(inputsOf(earlier), inputsOf(today));
    const texts = [...(imports?.files ?? []), ...files].map(({ text }) => text);
    return { stored: Object.entries(stored), shell: Object.keys(shell), texts };
  },
  {
    "have today's values, and a removed one": [
      [{ stored: { A: "1", B: "1" } }, { stored: { A: "2" } }],
      having({
        stored: [
          ["B", "1"],
          ["A", "2"],
        ],
      }),
    ],
    "lack a removed value that Git's has replaced": [
      [{ stored: { A: "1" }, files: [envFile("A=git\n", "git")] }, {}],
      having({ stored: [] }),
    ],
    "have a removed line of an imported file": [
      [
        { imports: { files: [imported({ A: "1", B: "1" })] } },
        { imports: { files: [imported({ B: "2" })] } },
      ],
      having({ texts: ["A=1\nB=2\n"] }),
    ],
    "have the shell's values, except those that the store has replaced": [
      [{ shell: { TAG: "1", KEY: "leaked" } }, { stored: { KEY: "fresh" } }],
      having({ shell: ["TAG"] }),
    ],
    "have the private copy that the current release has recorded": [
      [{ files: [envFile("A=1\nB=1\n", "laptop")] }, { files: [envFile("A=2\n", "laptop")] }],
      having({ texts: ["A=2\nB=1\n"] }),
    ],
  },
);
