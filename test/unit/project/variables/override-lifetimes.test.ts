import type { InputFileJson, StoredJson } from "../../../../src/api/wire/variables.ts";
import { noInputs } from "../../../../src/project/variables/changed-inputs.ts";
import {
  applyInputsEdit,
  applyStoredEdit,
  type EnvCommand,
  editOf,
} from "../../../../src/project/variables/edit-stored.ts";
import {
  dotenvsOf,
  joinedText,
  withPlaceholders,
} from "../../../../src/project/variables/env-texts.ts";
import {
  importedFile,
  secretValues,
  storedDotenvs,
} from "../../../../src/project/variables/stored-files.ts";
import { having, table } from "../../../support/tables.ts";

const file = (Text: string, Path = "a.env", Kind = "env") => ({ Kind, Path, Text, Owner: "" });
const marked = (A: string) => ({ Stored: { A: "9" }, Imports: { Files: [], Marks: { A } } });
const placeholder = "A # removed by skep env unset\n";
const unmarked = { Stored: { A: "9" } };
type Given = [StoredJson, ...InputFileJson[]];

const after =
  (command: EnvCommand) =>
  ([stored, ...Files]: Given) => {
    const inputs = applyInputsEdit(
      { ...noInputs, ...stored, Files },
      editOf(command, stored, Files),
    );
    return {
      value: inputs.Stored["A"],
      mark: inputs.Imports?.Marks["A"],
      texts: inputs.Files.map(({ Text }) => Text),
    };
  };

table("env unset", after({ kind: "unset", names: ["A"], fromFiles: false }), {
  "returns to the value of the file": [
    [marked("set"), file("A=9")],
    { value: undefined, mark: "reset", texts: ["A=9"] },
  ],
  "leaves that value when it is repeated": [
    [{ ...marked("reset"), Stored: {} }, file("A=1")],
    having({ texts: ["A=1"] }),
  ],
  "forgets a variable that no file has": [
    [marked("set"), file("B=1")],
    having({ mark: undefined }),
  ],
  "restores an earlier removal": [[marked("set"), file(placeholder)], having({ mark: "removed" })],
  "removes a value that only a file has": [
    [{ Stored: {} }, file("A=1")],
    having({ texts: [placeholder] }),
  ],
});

table("env unset from all files", after({ kind: "unset", names: ["A"], fromFiles: true }), {
  "changes only the env files that have the variable": [
    [marked("set"), file("A=1"), file("B=1", "b.env"), file("A=1", "labels", "other")],
    having({ texts: [placeholder, "B=1", "A=1"] }),
  ],
});

table("clearing the variables", after({ kind: "clear" }), {
  "leaves the files of the last deploy": [[unmarked, file("A=9")], having({ texts: ["A=9"] })],
});

table(
  "a single value after an import",
  after({ kind: "import", file: importedFile("env", "a.env", "A=1") }),
  {
    "stays against the same line": [
      [marked("set"), file("A=1"), file("B=1", "b.env")],
      having({ value: "9", mark: "set" }),
    ],
    "ends with a new line": [[marked("set"), file("A=0")], having({ value: undefined })],
    "ends with a new file": [[marked("set")], having({ value: undefined })],
    "stays if it covers another file": [
      [marked("set"), file("A=0", "b.env")],
      having({ value: "9" }),
    ],
    "ends if it was imported itself": [[unmarked, file("A=1")], having({ value: undefined })],
    "is not created": [[{ Stored: {} }], having({ value: undefined })],
  },
);

table(
  "a single value after an import without a file",
  after({ kind: "import", file: importedFile("env", "", "A=1") }),
  {
    "ends although it covers a file": [[marked("set"), file("A=0")], having({ value: undefined })],
  },
);

table("the placeholder of a variable", (text: string) => withPlaceholders(text, ["A"]), {
  "stays in its line": [`${placeholder}B=1`, `${placeholder}B=1`],
});

table(
  "an imported file",
  ([kind, path]: [string, string]) =>
    storedDotenvs(
      { Stored: {}, Imports: { Marks: { A: "set" }, Files: [importedFile(kind, path, "A=2")] } },
      "/p",
      [{ file: "/p/.env", text: "A=1" }],
    ).map(({ text }) => text),
  {
    "overrides the file of its name": [["dotenv", ".env"], ["A=2"]],
    "fills in no compose file if it is a service's": [["env", "a.env"], ["A=1"]],
  },
);

table(
  "secret values",
  (text: string) => secretValues({ Stored: { A: "postgres", B: "hunter2" } }, [text]),
  {
    "are those that no public text has": ["image: postgres", ["hunter2"]],
  },
);

table(
  "a removed variable",
  (path: string) =>
    applyStoredEdit(
      { Stored: {}, Imports: { Marks: {}, Files: [importedFile("env", path, "A=1\nB=1")] } },
      {
        names: new Map([
          ["A", { mark: "removed", deleteFrom: "all" }],
          ["B", { value: "2" }],
        ]),
      },
    ).Imports?.Files[0]?.Text,
  {
    "leaves its name in an imported file": ["a.env", `B=1\n${placeholder}`],
    "leaves nothing among the values without a file": ["", "B=1\n"],
  },
);

table("the files that have filled in a release", dotenvsOf, {
  "are the parts, if it has some": [
    [file("", "all", "dotenv"), file("", "a", "dotenv-part")],
    having([{ Path: "a" }]),
  ],
});

table("joined env files", joinedText, {
  "end with the later value": [
    [
      { file: "a", text: "A=1" },
      { file: "b", text: "A=2" },
    ],
    /A=2\n$/,
  ],
});
