import type { ServiceSpecJson } from "../../../../../src/api/wire/service.ts";
import type { InputsJson } from "../../../../../src/api/wire/variables.ts";
import { byText } from "../../../../../src/base/lists.ts";
import { noInputs } from "../../../../../src/project/variables/changed-inputs.ts";
import { withDrift } from "../../../../../src/project/variables/recorded/drift.ts";
import { pendingVariables } from "../../../../../src/project/variables/recorded/pending.ts";
import { table } from "../../../../support/tables.ts";
import { context } from "./deploys.ts";

const Text = `
services:
  web:
    image: docker.io/library/web:$TAG
    command: [serve, "--key=$KEY"]
    environment: { PW: $PW, URL: "db://$NAME:$PW@db", WORKERS: "2" }`;
const Stored = { TAG: "2", KEY: "k2", PW: "p{{w", NAME: "ann" };
const inputs: InputsJson = {
  ...noInputs,
  Folder: "/p",
  Stored,
  Files: [{ Kind: "compose", Path: "compose.yaml", Text, Owner: "" }],
};
const deployed = {
  image: "web:2@sha256:abc",
  key: "k2",
  PW: 'p{{"{{"}}w',
  URL: 'db://ann:p{{"{{"}}w@db',
  WORKERS: "2",
};

function pendingWith(changes: Partial<typeof deployed>, recorded = inputs): string[] {
  const { image: Image, key, ...environment } = { ...deployed, ...changes };
  const Env = Object.entries(environment).map((entry) => entry.join("="));
  const ContainerSpec = { Image, Args: ["serve", `--key=${key}`], Env };
  const spec: ServiceSpecJson = {
    Name: "s_web",
    Labels: {},
    Mode: {},
    TaskTemplate: { ContainerSpec, ForceUpdate: 0 },
  };
  const groups = [{ services: ["s_web"], inputs: recorded }] as const;
  const pending = pendingVariables(groups, inputs, context);
  return [...withDrift(pending, groups, [spec], context).keys()].sort(byText);
}

table(
  "the values that a service has lost since its release",
  (changes: Partial<typeof deployed>) => pendingWith(changes),
  {
    "are none after a deploy": [{}, []],
    "include a variable": [{ PW: "old" }, ["PW"]],
    "include a variable that was extended": [{ PW: `${deployed.PW} x` }, ["PW"]],
    "include only the changed part of a text": [{ URL: "db://ann:old@db" }, ["PW"]],
    "include the tag of an image": [{ image: "web:12" }, ["TAG"]],
    "include a part of the command": [{ key: "k1" }, ["KEY"]],
    "exclude a value that a text has by chance": [{ WORKERS: "3" }, []],
  },
);

table(
  "after a release that has recorded no inputs",
  (recorded: InputsJson) => pendingWith({}, recorded),
  {
    "all stored values are pending": [noInputs, ["KEY", "NAME", "PW", "TAG"]],
  },
);
