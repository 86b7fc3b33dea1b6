import type { DatabaseJson, ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { databaseLines, plannedDatabaseOf } from "../../../src/project/plan/planned-database.ts";
import { table } from "../../support/tables.ts";

const specOf = (Image: string): ServiceSpecJson => ({
  Name: "db",
  Labels: {},
  Mode: {},
  TaskTemplate: {
    ForceUpdate: 0,
    ContainerSpec: { Image, Mounts: [{ Type: "volume", Source: "v", Target: "/data/" }] },
  },
});
const redis = ["    database: redis, data directory /data"];

table(
  "the plan for a service that runs redis:7",
  ([image, Database]: [string, DatabaseJson?]) => {
    const present = { Spec: specOf("redis:7@sha256:1"), ...(Database && { Database }) };
    return databaseLines(plannedDatabaseOf(specOf(image), present), Database);
  },
  {
    "keeps the stored classification": [["redis:7", { IsDatabase: false }], []],
    "classifies another image": [["redis:8", { IsDatabase: false }], redis],
    "classifies if the daemon reports nothing": [["redis:7"], redis],
    "says what is unknown": [
      ["redis:7", { IsDatabase: true }],
      ["    database: unknown engine, data directory unknown"],
    ],
    "says that it ends": [["app", { IsDatabase: true }], ["    no longer counts as a database"]],
  },
);
