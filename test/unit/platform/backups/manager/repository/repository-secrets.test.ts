import { must } from "../../../../../../src/base/assert.ts";
import { ownerAccess } from "../../../../../../src/platform/backups/manager/repository/access.ts";
import { passwordOf } from "../../../../../../src/platform/backups/manager/repository/passwords.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { aFile, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "the password in a file",
  (hex: string) => passwordOf(Buffer.from(hex, "hex")).toString("hex"),
  {
    "loses the white space around it": ["2009610a", "61"],
    "keeps bytes that are no text": ["61ff62", "61ff62"],
  },
);

table(
  "the owner's access to a repository",
  (passwordSecret: string) =>
    ownerAccess(
      stateWith({ secret: [aFile("backups", "words")] }),
      must(aCluster({ repository: { spec: { passwordSecret } } }).repository?.spec, "the spec"),
    ).password.toString(),
  {
    "has the password from the named secret": ["backups", "words"],
    "has none if that is gone": ["other", ""],
  },
);
