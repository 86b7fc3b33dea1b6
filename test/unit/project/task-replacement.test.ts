import assert from "node:assert/strict";
import { parse } from "yaml";
import { composeKeys } from "../../../src/api/fields/compose-keys.ts";
import { upKeys } from "../../../src/api/fields/compose-up-keys.ts";
import { rowsOf, type Table } from "../../../src/api/fields/field.ts";
import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { applyPlacements } from "../../../src/project/folders/apply-placements.ts";
import { type Disk, emptyScan } from "../../../src/project/folders/disk.ts";
import { mountHistoryOf } from "../../../src/project/folders/mount-history.ts";
import { planFolders } from "../../../src/project/folders/plan-folders.ts";
import { compareSpecs } from "../../../src/project/plan/compare-specs.ts";
import type { Purpose } from "../../../src/project/schema/check-project.ts";
import type { StackModel } from "../../../src/project/schema/stack-model.ts";
import { noContext } from "../../../src/project/semantics/draft.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { fileRequests } from "../../../src/project/specs/stack-objects.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { replaces } from "../manager/orchestrator/replaces.ts";
import { composeRows } from "./replacement-rows.ts";

type Tree = Record<string, unknown>;

const files: Readonly<Record<string, string>> = {
  "/p/a.env": 'A="a"',
  "/p/b.env": "A=b",
  "/p/more.yml": "services: {more: {image: more}}",
};
const project = `
services:
  a: {image: db, networks: {a: {}}, volumes: ["a:/data", "./files:/files"], secrets: [a], configs: [a]}
  other: {image: other, user: other, networks: [a], volumes: ["b:/other"]}
networks: {a: {}}
volumes: {a: {}, b: {}}
secrets: {a: {file: a.env}, b: {file: b.env}}
configs: {a: {file: a.env}, b: {file: b.env}}`;
/** The keys of that project which others exclude. */
const rivals: Readonly<Record<string, string>> = {
  network_mode: "networks",
  environment: "file",
  content: "file",
  external: "file",
};

function alternatives(key: string): string[] {
  const [braces, list = ""] = /\{(.*?)\}/.exec(key) ?? [];
  return braces ? list.split(",").flatMap((one) => alternatives(key.replace(braces, one))) : [key];
}

function fileWith(key: string, value: string, beside: string): string {
  const root: Tree = parse(project);
  const names = key
    .replace("depends_on.NAME", "depends_on.other")
    .replaceAll("NAME", "a")
    .split(".");
  const last = must(names.pop(), "a key");
  const itemAt = key.split(".").findLastIndex((name) => /NAME|\[\]/.test(name));
  let tree = root;
  for (const [at, name] of names.entries()) {
    const child = { ...(tree[name] as Tree), ...(at === itemAt && parse(`{${beside}}`)) };
    tree[name.replace("[]", "")] = name.endsWith("[]") ? [child] : child;
    tree = child;
  }
  if (value !== "-") {
    delete tree[rivals[last] ?? ""];
    tree[last] = parse(value);
  }
  return JSON.stringify(root);
}

function withFolders(model: StackModel): StackModel {
  const { paths } = model;
  if (paths === undefined) return model;
  const memory = mountHistoryOf("s", paths, { running: [], earlier: [], volumes: [], secrets: [] });
  const disk: Disk = { typeOf: () => "missing", scan: () => emptyScan(), read: () => [] };
  return applyPlacements("s", model, planFolders("s", model, paths, memory, disk), () => undefined);
}

function specOf(text: string, purpose: Purpose): ServiceSpecJson {
  const readBytes = (path: string) => (files[path] ? Buffer.from(files[path]) : undefined);
  const nodes = ["x86_64", "aarch64"].map((architecture) => ({
    hostname: architecture,
    architecture,
  }));
  const context = { ...noContext, stack: "s", profiles: ["a"], nodes };
  const variable = (name: string) => (name.length === 1 ? name : undefined);
  const { model: read, problems } = readStack(
    [{ file: "f.yml", text }],
    "/p",
    variable,
    { readBytes },
    purpose,
    context,
  );
  assert.deepEqual(
    problems.errors.map(({ message }) => message),
    [],
  );
  const model = withFolders(read);
  // As in the cluster, each version of a file has its own ID.
  const idsOf = (kind: "secrets" | "configs") =>
    new Map(
      fileRequests("s", model[kind]).map(({ Name, Data, Templating }) => [
        Name,
        `${Data}${Templating?.Name}`,
      ]),
    );
  const service = must(
    model.services.find(({ name }) => name === "a"),
    "the service",
  );
  return serviceSpecOf("s", service, model, {
    secrets: idsOf("secrets"),
    configs: idsOf("configs"),
  });
}

describe("a compose key", () => {
  const appliedOf = (keys: Table, prefix = "") =>
    rowsOf(keys, prefix).flatMap(([key, { treatment }]) => (treatment === "applied" ? key : []));
  const ofStacks = appliedOf(composeKeys);
  const rows = Object.entries(composeRows).flatMap(([effect, text]) =>
    text
      .trim()
      .split("\n")
      .flatMap((line) => {
        const [, keys = "", from = "", to = "", beside = ""] = must(
          /(\S+): (.+) > (.+?)(?: \| (.+))?$/.exec(line),
          line,
        );
        const full = keys.startsWith("/") ? keys.slice(1) : `services.NAME.${keys}`;
        return alternatives(full).map((key) => ({ effect, key, from, to, beside }));
      }),
  );

  for (const { effect, key, from, to, beside } of rows) {
    it(`${effect}: ${key} from ${from} to ${to}`, () => {
      // `stack deploy` accepts x-skep-mounts, but sends no project files.
      const isOfBoth = ofStacks.includes(key) && key !== "x-skep-mounts";
      const purposes: Purpose[] = isOfBoth ? ["up", "build"] : ["up"];
      for (const purpose of purposes) {
        const before = specOf(fileWith(key, from, beside), purpose);
        const after = specOf(fileWith(key, to, beside), purpose);
        const isReplaced = replaces(before, after);
        assert.equal(isReplaced, effect.startsWith("replaces"), purpose);
        if (isReplaced)
          assert.notDeepEqual(
            compareSpecs(before, after, () => undefined),
            [],
          );
      }
    });
  }

  it("has a row, unless it is ignored or refused", () => {
    const applied = [...ofStacks, ...appliedOf(upKeys, "services.NAME.")];
    assert.deepEqual(
      applied.filter((key) => !rows.some((row) => row.key === key)),
      [],
    );
  });
});
