import { fileAccess } from "../../../../../../src/platform/storage/worker/managed/file-access.ts";
import { table } from "../../../../../support/tables.ts";

const of = (uid: number, mode = 0o600) => ({ uid, gid: uid, mode });

table("a writable project file", (given: Parameters<typeof fileAccess>) => fileAccess(...given), {
  "goes to a service's new user": [[of(1), of(2), false], of(2)],
  "is not taken back by root": [[of(1), of(0), true], of(1)],
  "stays private beside root": [[of(0), of(1), true], of(1)],
  "opens for the users of two services": [[of(1), of(2), true], of(2, 0o666)],
  "stays open at a restart": [[of(2, 0o666), of(2), true], of(2, 0o666)],
  "closes when the other service has gone": [[of(2, 0o666), of(2), false], of(2)],
});
