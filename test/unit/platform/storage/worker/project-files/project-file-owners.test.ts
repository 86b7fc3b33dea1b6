import { ownerFromEnv } from "../../../../../../src/platform/storage/worker/project-files/owner-from-env.ts";
import { table } from "../../../../../support/tables.ts";

table("the variables of a container name", (env: string[]) => ownerFromEnv(env), {
  "a user and a group": [["PUID=1", "PGID=2"], { uid: 1, gid: 2 }],
  "both by PUID alone": [["PUID=1"], { uid: 1, gid: 1 }],
  "both by UID and GID": [["UID=1", "GID=0"], { uid: 1, gid: 0 }],
  "nobody by UID alone": [["UID=1"], undefined],
  "nobody by a group alone": [["PGID=2"], undefined],
  "nobody by a word": [["PUID=www"], undefined],
});
