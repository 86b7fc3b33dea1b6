import assert from "node:assert/strict";
import { join } from "node:path";
import { redacted } from "../../../../src/api/syntax/variables/redacted.ts";
import type { StackDraftJson } from "../../../../src/api/wire/console-stack.ts";
import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import { noImports, type StackValuesJson } from "../../../../src/api/wire/variables.ts";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import { parseDraft } from "../../../../src/console/server/draft-routes.ts";
import { draftProject } from "../../../../src/operations/draft/draft-project.ts";
import { chooseStackFiles } from "../../../../src/operations/draft/stack-files.ts";
import { convertProjectMounts } from "../../../../src/operations/plan/place-folders.ts";
import { loadProject } from "../../../../src/operations/project/load-project.ts";
import { noInputs } from "../../../../src/project/variables/changed-inputs.ts";
import { missingValues } from "../../../../src/project/variables/recorded/changed-variables.ts";
import { importedFile } from "../../../../src/project/variables/stored-files.ts";
import { aSession } from "../../../support/fakes/session.ts";
import { composeFolder } from "../../../support/projects/compose-files.ts";

const web = (fields: string) => `services:\n  web:\n    image: a\n    ${fields}\n`;
const noValues: StackValuesJson = { Stored: {}, Imports: noImports, Release: 0, Hidden: [] };
const release = {
  Number: 1,
  State: "deployed",
  Services: [],
  Secrets: [{ Name: "shop_key" }, { Name: "shop_token" }],
  Configs: [],
} as unknown as ReleaseJson;

/** Reads a draft as its deploy does. The stack is new unless it has `values`. */
async function load(text: string, more: Partial<StackDraftJson> = {}, values = noValues) {
  const calls = { get: async () => [], post: async () => ({ Images: [], Different: [] }) };
  const session = aSession({ client: Object.assign(new ApiClient("unix:///unused"), calls) });
  const state = { services: [], networks: [], secrets: [], configs: [] };
  const opened = chooseStackFiles("shop", values, state, values.Release ? [release] : []);
  const sources = [{ path: "compose.yaml", text }];
  const draft = parseDraft({ name: "shop", base: "", sources, variables: "", ...more });
  const project = draftProject(draft, opened);
  const loaded = await loadProject(session, project, {});
  const options = { dryRun: true, disk: project.draft?.disk };
  return { ...loaded, model: await convertProjectMounts(session, "shop", loaded.model, options) };
}

describe("a draft of a new stack", () => {
  for (const [name, text, want] of [
    ["an unknown folder", web("volumes: [./html:/www]"), / \.\/html: it is relative/],
    ["a folder further up", web("volumes: [../x:/www]"), / \.\.\/x: it is relative/],
    ["a home folder", web("volumes: [~/x:/www]"), / ~\/x: it is relative/],
    [
      "a relative path of the nodes",
      `${web("volumes: [./x:/www]")}x-skep-mounts: {./x: bind}`,
      / \.\/x: it is relative/,
    ],
    [
      "a file on this machine",
      web(`env_file: ${join(composeFolder, "web/web.env")}`),
      /:4:.*no file/,
    ],
    ["a split route", web("x-routes: [a.test:80,login=b]"), /:4:.*in quotes: "a.test:80,login=b"/],
    ["a large file", "#".repeat(2 ** 20 + 1), /larger than 1 MiB/],
  ] as const)
    it(`is refused for ${name}`, () => assert.rejects(load(text), want));

  it("must be well-formed", async () => {
    assert.throws(() => parseDraft(null), /"name" of the request/);
    await assert.rejects(load("", { name: "my shop" }), /cannot be the name of a stack/);
    await assert.rejects(load("", { variables: "A=1\nB" }), /Variables:2: this line has no value/);
  });

  it("mounts an attached file, and a folder that is called a volume", async () => {
    const text = `${web("volumes: [./a.conf:/a:ro, ./data:/data]")}x-skep-mounts: {./data: volume}`;
    const { model } = await load(text, { files: { "a.conf": btoa("hello") } });
    assert.match(String(Object.values(model.secrets)[0]?.data), /hello$/);
    assert.deepEqual(
      Object.values(model.volumes).map(({ name }) => name),
      ["shop_data"],
    );
  });

  it("gets and stores its own variables and files, and nothing of the environment", async () => {
    const text = web("environment: [PATH, A=$TAG]\n    env_file: conf/b.env");
    const files = { "b.env": btoa("B=2") };
    const { model, inputs } = await load(text, { variables: "TAG=1", files });
    assert.deepEqual(model.services[0]?.fields.environment, { PATH: null, A: "1", B: "2" });
    assert.deepEqual(
      inputs?.NextImports?.Files.map(({ Path, Values }) => [Path, Values]),
      [
        [".env", { TAG: "1" }],
        ["conf/b.env", { B: "2" }],
      ],
    );
  });

  it("does not take one attached file for two", () =>
    assert.rejects(
      load(web("env_file: [a/e, b/e]"), { files: { e: "" } }),
      /a\/e and \.\/b\/e have the same/,
    ));
});

describe("a draft of stored files", () => {
  const text = `services:
  web:
    build: { context: ., args: [BUILD_TOKEN, VERSION], secrets: [npm] }
    environment: [A=$STORED, B=$IN_GIT, C=$IN_SHELL]
    secrets: [key, token]
secrets:
  key: { file: site.key }
  npm: { file: .npmrc }
  token: { environment: TOKEN }
`;
  const Stored = { STORED: "stored" };
  const Shell = { IN_SHELL: "shell", TOKEN: redacted, BUILD_TOKEN: redacted };
  const Files = [
    { Kind: "compose", Path: "/shop/compose.yaml", Text: text, Owner: "" },
    { Kind: "dotenv", Path: ".env", Text: "IN_GIT=git\n", Owner: "git", OmittedNames: ["UNUSED"] },
  ];
  const Inputs = { ...noInputs, Folder: "/shop", Stored, Imports: noImports, Shell, Files };
  const values = { ...noValues, Release: 1, Revision: "r", Stored, Inputs };

  it("keeps what the stack has recorded", async () => {
    const { model, inputs, revision } = await load(text, {}, values);
    const { environment } = model.services[0]?.fields ?? {};
    assert.deepEqual(environment, { A: "stored", B: "git", C: "shell" });
    assert.deepEqual(model.secrets, {
      key: { name: "shop_key", external: true },
      token: { name: "shop_token", external: true },
    });
    assert.deepEqual(inputs?.Shell, Shell);
    assert.deepEqual([inputs?.Files, inputs?.Changed, revision], [Files, [], "r"]);
  });

  it("takes what is entered, attached, or stored since, before that", async () => {
    const more = { variables: "IN_GIT=entered\nTOKEN=new", files: { "site.key": btoa("k") } };
    const changed = { ...values, Stored: { ...Stored, IN_SHELL: "since" } };
    const { model } = await load(text, more, changed);
    const { environment } = model.services[0]?.fields ?? {};
    assert.deepEqual(environment, { A: "stored", B: "entered", C: "since" });
    assert.deepEqual(
      Object.values(model.secrets).map(({ data }) => String(data)),
      ["k", "new"],
    );
  });

  for (const [name, from, to, want] of [
    ["changes a build", "context: .", "context: b", /the console cannot build/],
    ["names another file", "site.key", "other.key", /there is no file \/shop\/other.key/],
    ["names the file of another secret", "site.key", ".npmrc", /secrets.key: .* not stored/],
    ["uses a value that is not recorded", "$IN_SHELL", "$TOKEN", /services.web uses a variable/],
  ] as const)
    it(`is refused if it ${name}`, () =>
      assert.rejects(load(text.replace(from, to), {}, values), want));

  for (const Owner of ["git", "ann"])
    it(`replaces and stores a variable of an env file that ${Owner} owns`, async () => {
      const compose = web("env_file: app.env");
      const Text = "API=old\nOTHER=1\n";
      const Imports = {
        Files: Owner === "git" ? [] : [importedFile("env", "app.env", Text)],
        Marks: {},
      };
      const files = [
        { Kind: "compose", Path: "/shop/compose.yaml", Text: compose, Owner: "" },
        { Kind: "env", Path: "app.env", Text: Owner === "git" ? Text : "", Owner },
      ];
      const recorded = { ...noInputs, Folder: "/shop", Imports, Files: files };
      const stored = { ...noValues, Release: 1, Imports, Inputs: recorded };
      const { model, inputs } = await load(compose, { variables: "API=new\nTAG=2" }, stored);
      assert.deepEqual(model.services[0]?.fields.environment, { API: "new", OTHER: "1" });
      assert.deepEqual(inputs?.Stored, { API: "new" });
      assert.deepEqual(inputs?.Changed, ["API"]);
      const withDotenv = await load(compose, { files: { ".env": btoa("API=dev") } }, stored);
      assert.deepEqual(withDotenv.model.services[0]?.fields.environment, {
        API: "old",
        OTHER: "1",
      });
      const dotenv = withDotenv.inputs?.NextImports?.Files.find(({ Path }) => Path === ".env");
      assert.deepEqual(dotenv?.Values, { API: "dev" });
    });

  it("is refused if an entered variable changes a build", () =>
    assert.rejects(load(text, { variables: "VERSION=2" }, values), /the console cannot build/));

  it("has a finding if it needs a value that only a checkout has", async () => {
    const { redeploy } = await load(text.replace("$IN_SHELL", "$UNUSED"), {}, values);
    assert.deepEqual(
      missingValues(redeploy).map(({ name }) => name),
      ["values:.env"],
    );
  });
});
