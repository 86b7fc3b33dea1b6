import assert from "node:assert/strict";
import { readModel } from "../../../src/operations/project/read-files.ts";
import { configText } from "../../../src/project/export/print-config.ts";
import { managedVolumeBackupLabels } from "../../../src/project/specs/stack-backups.ts";
import { mountOf } from "../../../src/project/specs/stack-mounts.ts";

function modelOf(text: string, purpose: "up" | "deploy") {
  const files = {
    sources: [{ file: "compose.yml", text }],
    folder: "/nowhere",
    variables: { WHEN: "@weekly" },
  };
  return readModel(files, purpose).model;
}

describe("the compose key x-skep-backup", () => {
  const fileWith = (value: string, volume = "{}") =>
    `x-skep-backup: ${value}\nservices: { db: { image: db, volumes: ["data:/data"] } }\nvolumes: { data: ${volume} }\n`;
  it("reaches kept volumes by a label, unless the stack's own volumes show it", () => {
    const labelsOf = (volume: string, purpose: "up" | "deploy") =>
      managedVolumeBackupLabels(modelOf(fileWith("true", volume), purpose));
    assert.deepEqual(labelsOf("{ external: true }", "up"), {
      "skep.kept.backup": "skep.backup=%40daily",
    });
    assert.deepEqual(
      labelsOf("{ external: true }", "deploy"),
      labelsOf("{ external: true }", "up"),
    );
    assert.deepEqual(labelsOf("{}", "up"), {});
  });

  it("turns off the default for kept volumes too", () => {
    assert.deepEqual(managedVolumeBackupLabels(modelOf(fileWith("off"), "up")), {
      "skep.kept.backup": "skep.backup=off",
    });
  });

  const cases: [value: string, volume: string, want: string][] = [
    ['"@hourly"', "{}", "skep.backup=@hourly"],
    ["true", "{}", "skep.backup=@daily"],
    ["$WHEN", "{}", "skep.backup=@weekly"],
    ["off", "{}", "skep.backup=off"],
    ["off", '{ labels: ["skep.backup=@hourly"] }', "skep.backup=@hourly"],
    ["{ keep: 7 }", "{}", "skep.backup=@daily,skep.backup.keep=7"],
    [
      "{ keep: 7 }",
      '{ labels: ["skep.backup=@hourly"] }',
      "skep.backup=@hourly,skep.backup.keep=7",
    ],
    ["{ keep: 7 }", '{ labels: ["skep.backup=off"] }', "skep.backup=off"],
    [
      "{ restore-after: 10m, max-loss: 15m }",
      "{}",
      "skep.backup=@daily,skep.backup.max-loss=15m,skep.backup.restore-after=10m",
    ],
    [
      "{ restore-after: 10m }",
      "{ labels: { skep.backup.restore-after: off } }",
      "skep.backup=@daily,skep.backup.restore-after=off",
    ],
    ["true", '{ labels: ["skep.volume=cache"] }', ""],
    ["true", "{ driver_opts: { type: tmpfs, device: tmpfs } }", ""],
    ["true", "{ external: true }", ""],
  ];
  for (const [value, volume, want] of cases) {
    it(`with ${value} gives the volume ${volume} ${want || "no labels"}`, () => {
      const text = fileWith(value, volume);
      for (const model of [
        modelOf(text, "up"),
        modelOf(configText(modelOf(text, "deploy")), "deploy"),
      ]) {
        const { VolumeOptions } = mountOf("shop", { source: "data", target: "/data" }, model);
        const labels = VolumeOptions?.Labels ?? {};
        const keys = Object.keys(labels).filter((key) => key.startsWith("skep.backup"));
        assert.equal(
          keys
            .sort((a, b) => a.localeCompare(b))
            .map((key) => `${key}=${labels[key]}`)
            .join(),
          want,
        );
      }
    });
  }

  it("refuses a misspelt setting", () => {
    assert.throws(() => modelOf(fileWith("{ shedule: x }"), "up"), /did you mean schedule/);
  });
});
