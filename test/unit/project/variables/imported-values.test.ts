import type { ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import type { ValuesJson } from "../../../../src/api/wire/variables.ts";
import { applyCommand, type EnvCommand } from "../../../../src/project/variables/edit-stored.ts";
import { roleOf } from "../../../../src/project/variables/import-role.ts";
import { patchSpec } from "../../../../src/project/variables/recorded/patch-spec.ts";
import {
  importedFile,
  overridesOf,
  secretValues,
  storedDotenvs,
  storedText,
} from "../../../../src/project/variables/stored-files.ts";
import { partOf, refused, table } from "../../../support/tables.ts";

/** The path "" has the values that belong to no file. */
const imports = (texts: ValuesJson, Marks = {}) => ({
  Stored: {},
  Imports: {
    Marks,
    Files: Object.entries(texts).map(([path, text]) =>
      importedFile(path ? "dotenv" : "values", path, text),
    ),
  },
});
const unset = { kind: "unset", names: ["A"], fromFiles: false } as const;
const both = { "": "A=1", ".env": "A=2" };
const removed = "A # removed by skep env unset\n";

table(
  "the imported files",
  ([command, texts]: [EnvCommand, ValuesJson]) => {
    const stored = imports(texts);
    return applyCommand(stored, command, []);
  },
  {
    "all go with a clear": [[{ kind: "clear" }, both], imports({})],
    "keep only the place of a variable after an unset": [
      [unset, both],
      imports({ ".env": removed }),
    ],
    "lose the override to a new line": [
      [{ kind: "import", file: importedFile("dotenv", ".env", "A=3") }, both],
      imports({ ".env": "A=3" }),
    ],
  },
);

table(
  "the role of an imported file",
  ([path, known]: [string, string[]]) =>
    roleOf(
      path,
      known.map((Path) => ({ Kind: "env", Path })),
      false,
    ),
  {
    "is that of .env by default": [[".env", []], { Kind: "dotenv", Path: ".env" }],
    "follows from its last name": [["../db.env", ["a/db.env"]], { Kind: "env", Path: "a/db.env" }],
    "must be clear": [
      ["db.env", ["a/db.env", "b/db.env"]],
      refused(/reads a\/db.env and b\/db.env; say with --as/),
    ],
  },
);

table("imported overrides", (text: string) => overridesOf(imports({ "": text }), "s"), {
  "have no name without a value": ["A\nB=1", { B: "1" }],
  "have no setting of the client": ["COMPOSE_FILE=f", {}],
});

table(
  "a checkout's text",
  (text: string) => storedText(imports({}, { A: "removed" }), ".env", text),
  { "keeps only the name of a removed variable": ["A=1", removed] },
);

table(
  "an imported file that the command omits",
  (path: string) =>
    storedDotenvs(imports({ [path]: "A=1" }), "/p", [{ file: "/p/given", text: "" }]).map(
      ({ file }) => file,
    ),
  {
    "comes first if it is .env": [".env", ["/p/.env", "/p/given"]],
    "comes last otherwise": ["prod", ["/p/given", "/p/prod"]],
  },
);

const specOf = (Image: string) =>
  partOf<ServiceSpecJson>({ TaskTemplate: { ContainerSpec: { Image } } });
const pinned = `web:1@sha256:${"a".repeat(64)}`;

table(
  "the image after a change of variables",
  ([before, after]: [string, string]) =>
    patchSpec(specOf(pinned), specOf(before), specOf(after), []).TaskTemplate.ContainerSpec?.Image,
  {
    "keeps the digest of the tag that runs": [["web:0", "web:1"], pinned],
    "takes a new tag": [["web:1", "web:2"], "web:2"],
    "loses a digest that the file gives up": [[pinned, "web:1"], "web:1"],
  },
);

table(
  "secret values",
  (text: string) => secretValues({ Stored: { A: "postgres", B: "hunter2" } }, [text]),
  { "are those that no public text has": ["image: postgres", ["hunter2"]] },
);

table(
  "a value that was imported singly",
  (Path: string) =>
    applyCommand(
      { Stored: { A: "old" } },
      { kind: "import", file: importedFile("dotenv", Path, "A=new") },
      [],
    ).Stored,
  {
    "stays a single value when a file brings it": [".env", { A: "new" }],
    "yields to an import without a path": ["", {}],
  },
);
