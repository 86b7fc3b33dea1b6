import assert from "node:assert/strict";
import { importedFile } from "../../../src/project/variables/stored-files.ts";
import { withStoredReferences } from "../../../src/project/variables/stored-references.ts";

describe("a string of a generated compose file", () => {
  const Files = [
    importedFile("dotenv", ".env", "TOKEN=t0ken-t0ken\n"),
    importedFile("env", "db.env", "ROOT=r00t-r00t\n"),
  ];
  const write = withStoredReferences("shop", {
    Stored: { PASSWORD: "pa$$-w0rd", URL: "db://u:pa$$-w0rd@db", USER: "postgres", COUNT: "2" },
    Imports: { Files, Marks: {} },
    Hidden: ["pa$$-w0rd", "db://u:pa$$-w0rd@db", "t0ken-t0ken", "r00t-r00t", "f0rmer-0ne", "2"],
  });
  for (const [name, given, want] of [
    ["refers to a stored variable", "$a pa$$-w0rd t0ken-t0ken", `$$a \${PASSWORD} \${TOKEN}`],
    ["prefers the longer value", "db://u:pa$$-w0rd@db", `\${URL}`],
    ["masks a value of a service's env file", "r00t-r00t", "(hidden)"],
    ["masks a former value", "x f0rmer-0ne", "x (hidden)"],
    ["keeps public and short values", "postgres:2", "postgres:2"],
  ] as const)
    it(name, () => assert.equal(write(given), want));
});
