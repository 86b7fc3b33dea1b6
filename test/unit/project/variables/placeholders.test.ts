import { placeholdersIn, withPlaceholders } from "../../../../src/project/variables/env-texts.ts";
import { table } from "../../../support/tables.ts";

table("the variables that were unset in a file", placeholdersIn, {
  "have left a mark": [withPlaceholders("A=1\nB=2\n", ["A"]), ["A"]],
  "are not those without a value": ["A\n", []],
});
