import { must } from "../../../src/base/assert.ts";
import { databaseOf, withDatabaseClassification } from "../../../src/model/database.ts";
import { table } from "../../support/tables.ts";
import { aMounter, type Mounting } from "../platform/storage/manager/volumes/mounting-services.ts";

table(
  "whether a service persists to an anonymous volume",
  ([given, ...mounts]: [Mounting, ...string[]]) => {
    const { spec } = aMounter("db", mounts, { image: "redis:7", ...given });
    return databaseOf(withDatabaseClassification(must(spec, "the spec"))).usesAnonymousVolume;
  },
  {
    Redis: [[{}], true],
    "an application": [[{ image: "app:1" }], false],
    "Redis with the label that denies it": [[{ labels: { "skep.database": "false" } }], false],
    "Redis without snapshots": [[{ args: ["--save", ""] }], false],
    "the same in a shell": [[{ args: ["sh", "-c", "redis-server --save ''"] }], false],
    "Redis with only a log": [[{ args: ["--save", "", "--appendonly", "yes"] }], true],
    "a sentinel": [[{ args: ["redis-server", "/s.conf", "--sentinel"] }], false],
    "a mount for dumps": [[{}, "dumps:/dumps"], true],
    "a mount at the data directory": [[{ image: "mongo" }, "/nfs:/data/db"], false],
    "a mount that an option names": [[{ args: ["--dir", "/mnt/redis"] }, "/nfs:/mnt"], false],
    "a mount that -D names": [[{ image: "postgres", args: ["-D", "/mnt/pg"] }, "/nfs:/mnt"], false],
    "a mount that --data-dir names": [
      [{ image: "etcd", args: ["--data-dir=/mnt"] }, "/nfs:/mnt"],
      false,
    ],
  },
);
