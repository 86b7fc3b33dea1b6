import { persistsToAnonymousVolume } from "../../../../src/model/managed/database-volumes.ts";
import { table } from "../../../support/tables.ts";
import { aMounter, type Mounting } from "../../platform/manager/data/volumes/mounting-services.ts";

table(
  "whether a service persists to an anonymous volume",
  ([given, ...mounts]: [Mounting, ...string[]]) =>
    persistsToAnonymousVolume(aMounter("db", mounts, { image: "redis:7", ...given }).spec),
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
  },
);
