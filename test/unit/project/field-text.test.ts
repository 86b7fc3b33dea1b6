import assert from "node:assert/strict";
import { fieldText } from "../../../src/api/specs/field-text.ts";
import { flatFields } from "../../../src/project/plan/compare-specs.ts";

describe("the values in a diff", () => {
  const rows: readonly (readonly [name: string, value: unknown, want: string])[] = [
    ["Interval", 30e9, "30s"],
    ["StopGracePeriod", 90e9, "1m30s"],
    ["Delay", 500e6, "500ms"],
    ["Window", 3600e9 + 1e6, "1h0m0.001s"],
    ["Mode", 292, "0444"],
    ["Mode", 0o40, "0040"],
    ["Mode", 0o1777, "01777"],
    ["Mode", "vip", '"vip"'],
    ["MemoryBytes", 1.5 * 2 ** 30, "1536MiB"],
    ["MemoryBytes", 2 ** 30 + 1, "1073741825B"],
    ["SizeBytes", 2 ** 31, "2GiB"],
    ["NanoCPUs", 25e7, "0.25 CPUs"],
    ["Retries", 3, "3"],
    ["Hard", -1, "-1"],
  ];
  for (const [name, value, want] of rows) {
    it(`${name} ${value} is ${want}`, () => assert.equal(fieldText(name, value), want));
  }

  it("have units within lists, but not where users choose the name", () => {
    const File = { Name: "a.Mode", UID: "", GID: "", Mode: 292 };
    const ContainerSpec = { Env: ["Mode=292"], Secrets: [{ File, SecretID: "", SecretName: "" }] };
    const TaskTemplate = { ContainerSpec, ForceUpdate: 0 };
    const flat = flatFields({ Name: "web", Labels: { Delay: "5" }, Mode: {}, TaskTemplate });
    assert.equal(flat.get("TaskTemplate.ContainerSpec.Secrets[a.Mode].File.Mode"), "0444");
    assert.equal(flat.get("TaskTemplate.ContainerSpec.Env[Mode]"), '"292"');
    assert.equal(flat.get("Labels[Delay]"), '"5"');
  });
});
