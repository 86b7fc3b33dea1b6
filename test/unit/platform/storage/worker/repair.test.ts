import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { compareManifests } from "../../../../../src/platform/storage/worker/manifest/compare-manifests.ts";
import { formatLine } from "../../../../../src/platform/storage/worker/manifest/entry.ts";
import { manifestOf } from "../../../../../src/platform/storage/worker/manifest/manifest-thread.ts";
import { repairFromManifest } from "../../../../../src/platform/storage/worker/manifest/repair.ts";
import { limitsOf } from "../../../../../src/platform/storage/worker/manifest/restore-limits.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { asyncTable, table } from "../../../../support/tables.ts";

const { signal } = new AbortController();
const setUp = `mkdir -p original/d; cd original; ln -s "$(printf 'caf\\351')" d/l; mkfifo p; ln p d/p; touch f
cd ..; cp -a original copy; cd copy`;

// These manifests have no values of attributes, like those in the backups of earlier versions.
asyncTable(
  "a repair",
  async (damage: string) => {
    const cwd = tempFolder("repair");
    execFileSync("sh", ["-ec", `${setUp}; ${damage}`], { cwd });
    const of = (name: string) => manifestOf(join(cwd, name), signal);
    await repairFromManifest(join(cwd, "copy"), of("original"));
    return compareManifests({
      original: of("original"),
      copy: of("copy"),
      workFolder: cwd,
      signal,
    });
  },
  {
    "restores a garbled link target": ["ln -sf 'caf\uFFFD' d/l", undefined],
    "creates such a link if it is missing": ["rm d/l", undefined],
    "links pipes": ["rm p; mkfifo p", undefined],
    "does not replace a file with a link": ["rm d/l; touch d/l", /another type of file/],
    "leaves other differences": ["echo > f", /1 bytes instead of 0/],
  },
);

describe("a forged manifest", () => {
  it("creates nothing outside the folder", async () => {
    const cwd = tempFolder("repair");
    execFileSync("sh", ["-ec", `mkdir copy; ln -s .. copy/up; ln -s "$PWD" copy/top`], { cwd });
    const lines = ["../a", "up/b", "top/c", "up/.."].map((path) =>
      Buffer.from(formatLine([path, 0o120777, 0, 0, "\xe9", []], ""), "latin1"),
    );
    await repairFromManifest(join(cwd, "copy"), Readable.from(lines));
    assert.deepEqual(readdirSync(cwd), ["copy"]);
  });
});

const sized = (...sizes: number[]) => ({
  attributes: sizes.map((size, index) => [`user.${index}`, Buffer.alloc(size)] as const),
});
table(
  "the file systems that cannot store a file",
  ([file, source = "other"]: [object, ("ext4" | "other")?]) =>
    limitsOf({ path: "f", targetBytes: 0, attributes: [], fragileBytes: 0, ...file }, source).map(
      ({ fileSystem }) => fileSystem,
    ),
  {
    "are none for usual attributes": [[sized(100, 3_900)], []],
    "include ext4 for their sum": [[sized(2_100, 2_100)], ["ext4"]],
    "exclude the one that has the file": [[sized(9_000), "ext4"], []],
    "include Btrfs for a large attribute": [[sized(20_000)], ["ext4", "btrfs"]],
    "include XFS for a long link target": [[{ targetBytes: 1_024 }], ["xfs"]],
    "are all for a very long path": [[{ path: "a/".repeat(2_000) }], [""]],
  },
);
