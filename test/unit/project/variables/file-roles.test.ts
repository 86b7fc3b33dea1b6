import { hiddenValue } from "../../../../src/api/syntax/diff-values.ts";
import { checkNothingHidden } from "../../../../src/project/variables/hidden-texts.ts";
import { roleOf } from "../../../../src/project/variables/import-role.ts";
import { partOf, refused, table } from "../../../support/tables.ts";

const known = [
  { Kind: "dotenv", Path: "prod.env" },
  { Kind: "env", Path: "db/prod.env" },
];

table(
  "the role of an imported file",
  ([path, isMeant]: [string, boolean]) => roleOf(path, known, isMeant),
  {
    "is that of an --env-file": [["prod.env", false], known[0]],
    "is that of a service's file": [["db/prod.env", false], known[1]],
    "is to override all files if it is unknown": [["new", false], { Kind: "values", Path: "" }],
    "is a new file on request": [["new", true], { Kind: "env", Path: "new" }],
  },
);

table(
  "the text that stands for a password",
  ([text, User]: [string, string]) =>
    checkNothingHidden(
      [{ file: "f", text }],
      [partOf({ TaskTemplate: { ContainerSpec: { User } } })],
    ),
  {
    "is refused in a file": [[`user: ${hiddenValue}`, ""], refused(/f:1: /)],
    "is allowed in a comment": [[`# ${hiddenValue}`, ""], undefined],
    "is allowed if the stack runs with it": [[`user: ${hiddenValue}`, hiddenValue], undefined],
  },
);
