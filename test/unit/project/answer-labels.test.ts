import { readModel } from "../../../src/operations/project/read-files.ts";
import { refused, table } from "../../support/tables.ts";

const services = `services:
  web: { image: a, x-routes: ["a.test:80"] }
  db: { image: a, deploy: { labels: { own: label } } }
  migrate: { image: a, deploy: { mode: replicated-job } }
`;

function labelOf(label: string, key: string, purpose: "up" | "deploy"): Record<string, string> {
  const sources = [{ file: "compose.yml", text: `${key}\n${services}` }];
  const { model } = readModel({ sources, folder: "/nowhere", variables: {} }, purpose);
  return Object.fromEntries(
    model.services.flatMap(({ name, fields }) => {
      const value = fields.deploy?.labels?.[label];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}

for (const purpose of ["up", "deploy"] as const)
  table(
    `the labels that x-skep-accept gives for "${purpose}"`,
    (value: string) => labelOf("skep.accept", `x-skep-accept: ${value}`, purpose),
    {
      "none without answers": ["[]", {}],
      "the service of a site": ['["login:a.test/admin"]', { web: "login:a.test/admin" }],
      "a named service": ['["data:db moved"]', { db: "data:db moved" }],
      "a named job": ['["data:migrate"]', { migrate: "data:migrate" }],
      "otherwise all but the jobs": [
        '["file:b.yml", "data:db"]',
        { web: "file:b.yml", db: "file:b.yml,data:db" },
      ],
      "an error for a word": ["[all]", refused(/"all" is not the name of a finding/)],
    },
  );

table(
  "the record of x-skep-on-undo",
  ([value, purpose]: [string, "up" | "deploy"]) =>
    Object.keys(labelOf("io.skep.on-undo", `x-skep-on-undo: ${value}`, purpose)),
  {
    "stack deploy records refuse": [
      ["refuse", "deploy"],
      ["db", "web"],
    ],
    "and its other spelling": [
      ["refuse-all", "deploy"],
      ["db", "web"],
    ],
    "but not warn": [["warn", "deploy"], []],
    "a release has the file itself": [["refuse", "up"], []],
  },
);
