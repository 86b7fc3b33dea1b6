import {
  type EnvLayer,
  envVariables,
  layeredValues,
} from "../../../../src/project/load/env-layers.ts";
import { Problems } from "../../../../src/project/problems.ts";
import { having, table } from "../../../support/tables.ts";

const only = (wanted: string, value: string) => (name: string) =>
  name === wanted ? value : undefined;
const project = only("P", "project");
const web = { name: "web", stored: only("S", "stored"), environment: only("E", "own") };
const layers = (...texts: string[]) => texts.map((text) => ({ file: "f", text }));

table(
  "the env files of a service",
  (given: EnvLayer[]) => layeredValues(given, project, new Problems(true), web),
  {
    "may use all variables": [
      layers("A=1", "B=$A-$P-$S-$E"),
      { A: "1", B: "1-project-stored-own" },
    ],
    "override earlier ones": [layers("A=1", "A=2"), { A: "2" }],
    "refer to a stored value before their own": [layers("S=1\nA=$S"), having({ A: "stored" })],
    "inherit a value that the project has": [layers("P\nQ\n"), { P: "project" }],
    "keep quotes in the raw format": [
      [{ file: "f", text: "#B=1\n\nA='$P'\nP \n", isRaw: true }],
      { A: "'$P'", P: "project" },
    ],
  },
);

table("a label file", (given: EnvLayer[]) => layeredValues(given, project, new Problems(true)), {
  "may use the project's variables": [layers("a=$P"), { a: "project" }],
  "has an empty label for a bare name": [[{ file: "f", text: "a\n\n", isRaw: true }], { a: "" }],
});

table(
  "a reference in .env to a variable that the shell has too",
  (isComposeMode: boolean) =>
    envVariables(layers("P=file\nA=$P"), project, new Problems(isComposeMode))("A"),
  {
    "gets the shell's value with skep deploy": [true, "project"],
    "gets the file's value with stack deploy": [false, "file"],
  },
);

table(
  "the corrections for a service's env files",
  ([text, isComposeMode]: [string, boolean]) => {
    const problems = new Problems(isComposeMode);
    layeredValues(layers("A=1", text), project, problems, web);
    return problems.parserDifferences;
  },
  {
    "name a value that stack deploy reads differently": [
      ["B=$A", true],
      having([{ name: "B", value: "1", service: "web" }]),
    ],
    "leave out an overridden one": [["S=$A", true], []],
    "are none with stack deploy": [["B=$A", false], []],
  },
);
