import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { exportStack } from "../../../src/project/export/export-stack.ts";
import { flatFields } from "../../../src/project/plan/compare-specs.ts";
import type { StackModel } from "../../../src/project/schema/stack-model.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { composeFolder } from "../../support/projects/compose-files.ts";

function read(text: string) {
  const files = { readBytes: () => undefined };
  const { model, problems } = readStack([{ file: "f.yml", text }], "/p", () => undefined, files);
  problems.refuseDropped();
  return { model, errors: problems.errors, warnings: problems.warnings };
}
const web = (fields: string) => `services:\n  web:\n    image: a\n    ${fields}\n`;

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
