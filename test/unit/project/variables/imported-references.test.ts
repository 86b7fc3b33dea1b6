import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { InputsJson } from "../../../../src/api/wire/variables.ts";
import type { StackModel } from "../../../../src/project/schema/stack-model.ts";
import { noContext } from "../../../../src/project/semantics/draft.ts";
import { applyCommand } from "../../../../src/project/variables/edit-stored.ts";
import { readCheckout } from "../../../../src/project/variables/read-checkout.ts";
import { changedVariables } from "../../../../src/project/variables/recorded/changed-variables.ts";
import { readChange } from "../../../../src/project/variables/recorded/read-change.ts";
import { importedFile } from "../../../../src/project/variables/stored-files.ts";
import { table } from "../../../support/tables.ts";

/** The keys of the only service, and the env files of its checkout by name. prod.env is a second `--env-file`. */
interface Project {
  readonly keys: string;
  readonly files: Readonly<Record<string, string>>;
}

const context = { ...noContext, stack: "s" };
const environmentOf = ({ services }: StackModel) => services[0]?.fields.environment;

function checkoutOf({ keys, files }: Project) {
  const envFileNames = files["prod.env"] === undefined ? [".env"] : [".env", "prod.env"];
  return {
    sources: [{ file: "/p/compose.yaml", text: `services: {a: {image: x, ${keys}}}` }],
    folder: "/p",
    folderInRepository: "",
    owner: "a checkout",
    isTracked: () => false,
    envFiles: envFileNames.map((name) => ({ file: `/p/${name}`, text: files[name] ?? "" })),
    lacksDotenv: files[".env"] === undefined,
    shell: () => undefined,
    readText: (path: string) => files[path.slice("/p/".length)],
    readBytes: () => Buffer.alloc(0),
  };
}

function deploy(given: Project, Inputs?: InputsJson) {
  const checkout = checkoutOf(given);
  const recorded = {
    ...(Inputs && { Inputs }),
    Imports: Inputs?.Imports ?? { Files: [], Marks: {} },
  };
  return readCheckout(checkout, { Stored: {}, Release: 1, Hidden: [], ...recorded }, () => context);
}

function withImport(inputs: InputsJson, text: string, path = ".env"): InputsJson {
  const file = importedFile(path === "a.env" ? "env" : "dotenv", path, text);
  return applyCommand(inputs, { kind: "import", file }, inputs.Files);
}

function change(from: InputsJson, to: InputsJson) {
  return readChange({ inputs: from, services: ["s_a"] }, to, context);
}

const project = {
  keys: "environment: [DATA=$DATA, APP=$APP]",
  files: { ".env": "DATA=old\nAPP=shop\nUNUSED=private\n", "a.env": "" },
};
const deployed = deploy(project).inputs;
const withKeys = (keys: string) => deploy({ ...project, keys }).inputs;
const deferred = "the change needs UNUSED from a checkout's env file";

table(
  "an imported value",
  ([text, from = deployed, path]: [string, InputsJson?, string?]) => {
    const result = change(from, withImport(from, text, path));
    return "blocker" in result ? result.blocker : environmentOf(result.after)?.["DATA"];
  },
  {
    "is deferred if it needs an unrecorded value": [["DATA=$UNUSED"], deferred],
    "is deferred in spite of a default": [[`DATA=\${UNUSED:-7}`], deferred],
    "is deferred if an earlier import needs the value": [
      ["DATA=$DIR", withImport(deployed, "DIR=$UNUSED")],
      deferred,
    ],
    "is deferred in a service's env file": [
      ["DATA=$UNUSED", withKeys("env_file: a.env"), "a.env"],
      deferred,
    ],
    "is deferred after a deploy without .env": [
      ["DATA=$UNUSED", deploy({ ...project, files: {} }, deployed).inputs],
      deferred,
    ],
    "is deferred if a later env file overrides the imported variable": [
      [
        "DATA=$UNUSED",
        withImport(
          deploy({ ...project, files: { ...project.files, "prod.env": "UNUSED=prod" } }).inputs,
          "UNUSED=dev",
        ),
        "prod.env",
      ],
      deferred,
    ],
    "is deployed if it needs a recorded value": [["DATA=$APP"], "shop"],
    "is deployed if a service uses all of .env": [
      ["DATA=$UNUSED", withKeys("env_file: .env")],
      "private",
    ],
    "is deployed if the import defines the variable": [["UNUSED=b\nDATA=$UNUSED"], "b"],
    "is deployed beside an unused line that needs a value": [["DATA=b\nOTHER=$UNUSED"], "b"],
    "gets its default if the checkout lacks the variable too": [[`DATA=\${OTHER:-b}`], "b"],
    "gets its default if the variable was removed": [
      [`DATA=\${UNUSED:-b}`, { ...deployed, Imports: { Files: [], Marks: { UNUSED: "removed" } } }],
      "b",
    ],
  },
);

describe("an unused variable of .env", () => {
  it("does not defer a change for the services that do not need it", () => {
    const to = withImport(deployed, "DATA=$UNUSED");
    assert.ok("after" in readChange({ inputs: deployed, services: ["s_b"] }, to, context));
  });

  it("does not leave the checkout", () => {
    assert.doesNotMatch(JSON.stringify([deployed, deploy(project).store]), /private/);
  });

  it("needs an answer if a checkout without the file needs it", () => {
    const findingsOf = (inputs: InputsJson) => {
      const reading = deploy({ ...project, files: {} }, inputs);
      const groups = [{ services: ["s_a"], inputs: deployed }] as const;
      return changedVariables({ reading, groups }, ["s_a"], true).findings;
    };
    assert.deepEqual(findingsOf(deployed), []);
    const [finding] = findingsOf(withImport(deployed, "DATA=$UNUSED"));
    assert.match(`${finding?.name} ${finding?.text}`, /^values:.env has no value for UNUSED/);
  });
});

describe("imports after a deploy", () => {
  const name = fc.constantFrom(..."ABCDe");
  const reference = fc.oneof(
    name.map((key) => `$${key}`),
    name.map((key) => `\${${key}:-x}`),
  );
  const line = fc
    .tuple(name, fc.nat(9), fc.array(reference, { maxLength: 2 }))
    // In a cycle of references, any order is as good as another.
    .filter(([key, , references]) => references.every((text) => (/\w/.exec(text)?.[0] ?? "") > key))
    .map(([key, digit, references]) => `${key}=${digit}${references}\n`);
  const text = fc.array(line, { maxLength: 4 }).map((lines) => lines.join(""));
  const projects = fc.record({
    keys: fc.constantFrom("environment: [A=$A]", "env_file: .env", "env_file: a.env"),
    files: fc.record(
      { ".env": text, "a.env": text, "prod.env": text },
      { requiredKeys: [".env", "a.env"] },
    ),
  });
  const imports = fc.array(fc.tuple(text, fc.constantFrom(".env", "a.env")), { maxLength: 3 });

  it("give the same values as a deploy from the checkout, or wait for one", async () => {
    await fc.assert(
      fc.property(projects, imports, (drawn, files) => {
        let from = deploy(drawn).inputs;
        for (const [imported, path] of files) {
          const to = withImport(from, imported, path);
          const result = change(from, to);
          const next = deploy(drawn, to);
          if ("blocker" in result)
            assert.ok(drawn.keys !== "env_file: .env" || drawn.files["prod.env"]);
          else assert.deepEqual(environmentOf(result.after), environmentOf(next.model));
          from = "blocker" in result ? next.inputs : to;
        }
      }),
      { numRuns: 500 },
    );
  });
});
