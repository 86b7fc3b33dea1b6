import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ApiClient } from "../../../../src/client/connection/client.ts";
import {
  parseDraft,
  readDraft,
  resolveDraftMounts,
} from "../../../../src/console/server/read-draft.ts";
import { exportStack } from "../../../../src/project/export/export-stack.ts";
import { flatFields } from "../../../../src/project/plan/compare-specs.ts";
import type { StackModel } from "../../../../src/project/schema/stack-model.ts";
import { readStack } from "../../../../src/project/semantics/read-stack.ts";
import { serviceSpecOf } from "../../../../src/project/specs/stack-service.ts";
import { composeFolder } from "../../../support/projects/compose-files.ts";

const read = (text: string, more = {}) =>
  readDraft(parseDraft({ name: "shop", text, variables: "", ...more }));
const web = (fields: string) => `services:\n  web:\n    image: a\n    ${fields}\n`;

describe("a draft of the stack editor", () => {
  const place = (text: string, more = {}) => {
    const draft = parseDraft({ name: "shop", text, variables: "", ...more });
    const calls = { get: async () => [], post: async () => ({ Images: [], Different: [] }) };
    const client = Object.assign(new ApiClient("unix:///unused"), calls);
    return resolveDraftMounts(
      { client, now: () => 0 } as never,
      draft,
      readDraft(draft).model,
      true,
    );
  };

  it("refuses relative mounts of which it knows nothing", async () => {
    for (const [text, want] of [
      [web("volumes: [./html:/www]"), / \.\/html: it is relative/],
      [web("volumes: [../../x:/www]"), / \.\.\/\.\.\/x: it is relative/],
      [`${web("volumes: [./x:/www]")}x-skep-mounts: {./x: bind}`, / \.\/x is relative/],
    ] as const)
      assert.match((await place(text)).errors[0]?.message ?? "", want);
  });

  it("mounts an attached file, and a folder that is called a volume", async () => {
    const text = `${web("volumes: [./a.conf:/a:ro, ./data:/data]")}x-skep-mounts: {./data: volume}`;
    const { model } = await place(text, { files: { "a.conf": btoa("hello") } });
    assert.match(String(Object.values(model.secrets)[0]?.data), /hello$/);
    assert.deepEqual(
      Object.values(model.volumes).map(({ name }) => name),
      ["shop_data"],
    );
  });

  const refused = [
    [
      "a file on this machine",
      `env_file: ${join(composeFolder, "web/web.env")}`,
      /^4 .*no file .*Attach files/,
    ],
    ["a split route", "x-routes: [a.test:80,login=b]", /^4 .*in quotes: "a.test:80,login=b"/],
    ["a missing file", "env_file: ../a.env", /^4 .*no file \.\.\/a\.env;/],
  ] as const;
  for (const [name, fields, want] of refused) {
    it(`refuses ${name}`, () => {
      const [error] = read(web(fields)).errors;
      assert.match(`${error?.line} ${error?.message}`, want);
    });
  }

  it("gets its own variables and files, and nothing of the environment", () => {
    const text = web("environment: [PATH, A=$TAG]\n    env_file: conf/b.env");
    const { model } = read(text, { variables: "TAG=1", files: { "b.env": btoa("B=2") } });
    assert.deepEqual(model.services[0]?.fields.environment, { PATH: null, A: "1", B: "2" });
  });

  it("does not take one attached file for two", () => {
    assert.throws(
      () => read(web("env_file: [a/e, b/e]"), { files: { e: "" } }),
      /a\/e and \.\/b\/e have the same/,
    );
  });

  it("must be well-formed", () => {
    assert.throws(() => read("#".repeat(2 ** 20 + 1)), /larger than 1 MiB/);
    assert.throws(() => parseDraft(null), /"name" of the request/);
    assert.throws(() => read("", { name: "my shop" }), /cannot be the name of a stack/);
  });
});

describe("the compose file of a running stack", () => {
  const ids = { secrets: new Map(), configs: new Map() };
  const specsOf = (model: StackModel) =>
    model.services
      .map((service) => serviceSpecOf("shop", service, model, ids))
      .sort((a, b) => a.Name.localeCompare(b.Name));

  function assertRoundTrip(model: StackModel): void {
    const object = { ID: "", Version: { Index: 1 }, CreatedAt: "", UpdatedAt: "", Endpoint: {} };
    const services = specsOf(model).map((Spec) => ({ ...object, Spec }));
    const again = read(exportStack("shop", { services, networks: [] }));
    assert.ok(services.length > 0);
    assert.deepEqual([...again.errors, ...again.warnings], []);
    assert.deepEqual(
      specsOf(again.model).map((spec) => flatFields(spec)),
      services.map(({ Spec }) => flatFields(Spec)),
    );
  }

  for (const name of ["extended", "monitoring", "short", "two", "voting", "web"]) {
    it(`gives the same specs as the example "${name}"`, () => {
      const folder = join(composeFolder, name);
      const file = join(folder, "compose.yml");
      const files = {
        readBytes: (path: string) => (existsSync(path) ? readFileSync(path) : undefined),
      };
      assertRoundTrip(
        readStack(
          [{ file, text: readFileSync(file, "utf8") }],
          folder,
          (key) => (key === "TAG" ? "1" : undefined),
          files,
        ).model,
      );
    });
  }

  it("keeps the labels of volumes and mounts, external volumes, and names for each slot", () => {
    const mount = (source: string, policy: string) =>
      `{ type: volume, source: ${source}, target: /${source}-${policy}, volume: { labels: { skep.volume: ${policy} } } }`;
    const { model } =
      read(`${web(`volumes: [slot:/slot, ${mount("slot", "cache")}, ${mount("old", "stay")}]`)}
volumes:
  slot: { name: "data-{{.Task.Slot}}", labels: [skep.volume=stay] }
  old: { external: true }
`);
    const mounts = specsOf(model)[0]?.TaskTemplate.ContainerSpec?.Mounts ?? [];
    const inStack = { "com.docker.stack.namespace": "shop" };
    assert.deepEqual(
      mounts.map(({ Source, VolumeOptions }) => [Source, VolumeOptions?.Labels]),
      [
        ["data-{{.Task.Slot}}", { "skep.volume": "stay", ...inStack }],
        ["data-{{.Task.Slot}}", { "skep.volume": "cache", ...inStack }],
        ["old", { "skep.volume": "stay" }],
      ],
    );
    assertRoundTrip(model);
  });

  it("keeps the options of a tmpfs", () => {
    assertRoundTrip(read(web('tmpfs: ["/a:ro,size=1m,mode=700,exec,uid=7", /b]')).model);
  });

  it("keeps values that YAML or variables could change", () => {
    assertRoundTrip(
      read(web('environment: [A=$$HOME, B=, C, D=010, E=no, "F=a=\\nb", G=null]')).model,
    );
  });
});
