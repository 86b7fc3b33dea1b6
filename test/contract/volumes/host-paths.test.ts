import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseMountTable } from "../../../src/base/kernel/mount-table.ts";
import { inspectHostPath } from "../../../src/platform/storage/worker/commands/host-paths.ts";
import { tempFolder } from "../../support/folders.ts";

const kindOf = async (...args: Parameters<typeof inspectHostPath>) =>
  (await inspectHostPath(...args))?.kind;

describe("the kind of a host's path", () => {
  const folder = tempFolder("paths");
  before(() => {
    for (const name of ["my $data", "share"]) mkdirSync(join(folder, name));
    symlinkSync("share", join(folder, "link"));
  });

  const kinds = {
    "my $data": "PATH_LOCAL",
    share: "PATH_SHARED",
    link: "PATH_SHARED",
    "share/none": "PATH_MISSING",
    "/dev/null": "PATH_SYSTEM",
    "/proc": "PATH_SYSTEM",
  };
  it("tells where a symlink into a share leads", async () => {
    const mounts = parseMountTable(`2 1 0:9 / ${folder} rw - nfs4 files:/export rw`);
    assert.equal(
      (await inspectHostPath(join(folder, "link"), mounts))?.location,
      "files:/export/share",
    );
  });

  it("tells an empty folder from one with dotfiles, and ignores lost+found", async () => {
    const found = [];
    for (const name of ["lost+found", ".cache", "rows"]) {
      mkdirSync(join(folder, "disk", name), { recursive: true });
      const { isEmpty = false, hasOnlyHiddenFiles = false } =
        (await inspectHostPath(join(folder, "disk"), [])) ?? {};
      found.push([isEmpty, hasOnlyHiddenFiles]);
    }
    assert.deepEqual(found, [
      [true, false],
      [false, true],
      [false, false],
    ]);
  });

  for (const [path, want] of Object.entries(kinds)) {
    it(`is ${want} for ${path}`, async () => {
      const mounts = parseMountTable(`2 1 0:9 / ${folder}/share rw - nfs4 files:/share rw`);
      assert.equal(await kindOf(resolve(folder, path), mounts), want);
    });
  }
});
