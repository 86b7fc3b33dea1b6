import { must } from "../../../../../src/base/assert.ts";
import { lostFiles } from "../../../../../src/project/variables/recorded/lost-files.ts";
import { table } from "../../../../support/tables.ts";
import { type Deploy, inputsAfter, readDeploy } from "./deploys.ts";

// Clears the imports after a deploy, and then reads the project in a checkout with these files.
function lostAfter([deploy, files = {}]: [Deploy, Deploy["files"]?]): string[] {
  const last = must(inputsAfter([deploy]), "the inputs");
  const reading = readDeploy({ files }, last);
  return lostFiles(last, reading.inputs, reading);
}

const imported = { ".env": "TAG=5\nDB=live", "api.env": "A=live" };

table("the imports that leave nothing to fall back on", lostAfter, {
  "are none if the deploy had the same files": [[{ imported, files: imported }], []],
  "are those that no checkout had": [[{ imported }], [".env", "api.env"]],
  "are those whose own lines were overridden": [
    [{ imported, files: { ".env": "TAG=5\nDB=dev", "api.env": "A=dev" } }],
    [".env", "api.env"],
  ],
  "are none if the next checkout has them": [[{ imported }, imported], []],
  "may belong to no file": [[{ imported: { "": "DB=live" } }], ["the imported variables"]],
  "are not those that nothing uses": [[{ imported: { ".env": "X=1" } }], []],
});
