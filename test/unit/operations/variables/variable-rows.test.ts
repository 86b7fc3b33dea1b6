import type { ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import { variableRows } from "../../../../src/operations/variables/variable-rows.ts";
import { runningVariables } from "../../../../src/project/variables/recorded/running-variables.ts";
import { table } from "../../../support/tables.ts";
import {
  context,
  type Deploy,
  readDeploy,
  services,
} from "../../project/variables/recorded/deploys.ts";

interface Given extends Deploy {
  readonly name: string;
  /** Replaces the environment of s_web. */
  readonly byHand?: string[];
  readonly hasNoCompose?: boolean;
}

function rowOf({ name, byHand, hasNoCompose, ...deploy }: Given): string {
  const { inputs, model } = readDeploy(deploy);
  const specs = model.services.map(({ name: key, fields }): ServiceSpecJson => {
    const Env = Object.entries(fields.environment ?? {}).flatMap(([variable, value]) =>
      value === null ? [] : `${variable}=${value}`,
    );
    const ContainerSpec = { Env: (key === "web" && byHand) || Env };
    return {
      Name: `s_${key}`,
      Labels: {},
      Mode: {},
      TaskTemplate: { ContainerSpec, ForceUpdate: 0 },
    };
  });
  const Files = inputs.Files.filter(({ Kind }) => !hasNoCompose || Kind !== "compose");
  const running = runningVariables([{ services, inputs: { ...inputs, Files } }], specs, context);
  const row = variableRows({ variables: [], running }).find((other) => other.name === name);
  return row ? `${row.source} | ${row.overrides}` : "no row";
}

table("the source that `env ls` shows", rowOf, {
  "is a private file": [{ name: "A", files: { "api.env": "A=1" } }, "the stored api.env | "],
  "is a file in Git": [{ name: "A", files: { "git.env": "A=1" } }, "git.env in Git | "],
  "is the shell": [
    { name: "TAG", shell: { TAG: "2" }, files: { ".env": "TAG=1" } },
    "the shell | the stored .env",
  ],
  "is the store, before all that it overrides": [
    {
      name: "A",
      stored: { A: "4" },
      imported: { "api.env": "A=3" },
      files: { "git.env": "A=1", "api.env": "A=3" },
    },
    "the store | the stored api.env, git.env in Git",
  ],
  "is the compose file": [{ name: "MODE" }, "the compose file | "],
  "is that of a variable that is passed on": [
    { name: "DB", files: { ".env": "DB=a" } },
    "the stored .env | ",
  ],
  "is the store for a value whose braces are escaped": [
    { name: "DB", stored: { DB: "a{{b}}" } },
    "the store | ",
  ],
  "is given for each service if they differ": [
    { name: "MODE", files: { "api.env": "MODE=a" } },
    "the stored api.env (s_api); the compose file (s_web) | ",
  ],
  "is a manual change": [
    { name: "MODE", byHand: ["MODE=x"] },
    "a manual change | the compose file",
  ],
  "is unknown without the compose files": [{ name: "MODE", hasNoCompose: true }, "not recorded | "],
  "is missing for an unused line": [{ name: "X", files: { ".env": "X=1" } }, "no row"],
});

table(
  "the rows for a reader",
  (envNames: string[]) => variableRows({ variables: [], envNames }).map(({ name }) => name),
  {
    "have each name of the services' environments once": [
      ["PW", "MODE", "PW"],
      ["MODE", "PW"],
    ],
  },
);
