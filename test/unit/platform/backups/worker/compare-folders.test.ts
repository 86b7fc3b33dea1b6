import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setXattr } from "../../../../../src/image/layers/linux-files.ts";
import { compareFolders } from "../../../../../src/platform/backups/worker/verify/compare-folders.ts";
import { accessAcl } from "../../../../../src/platform/storage/worker/manifest/attributes.ts";
import { tempFolder } from "../../../../support/folders.ts";

const setUp = `mkdir -p live/d; echo one > live/d/f; ln -s d/f live/l; mkfifo live/p; echo > "live/$(printf '\\377')"
find live -exec touch -h -d 2020-01-01 {} +; cp -a live saved`;
const quietly = (path: string) => `touch -d 2020-01-01 ${path}`;
/** "u::rw,u:5:r,g::r,m::r,o::r" as Linux stores it: a version, and the tag, rights and id of each entry. */
const readableByUser5 = Buffer.from(
  "02000000 01000600ffffffff 0200040005000000 04000400ffffffff 10000400ffffffff 20000400ffffffff".replaceAll(
    " ",
    "",
  ),
  "hex",
);

describe("a restored folder beside its volume", () => {
  const rows: [name: string, script: string, want: object, settledMs?: number][] = [
    ["is the same, with a link, a pipe and a name that is no text", ":", { same: 4 }],
    [
      "lacks later writes",
      "echo two > live/d/f; echo > live/new",
      { same: 3, changed: ["d/f", "new"] },
    ],
    ["has what was removed later", "rm -r live/d", { same: 3, changed: ["d"] }],
    [
      "follows no link in the volume",
      "rm -r live/d; ln -s ../saved/d live/d",
      { same: 3, changed: ["d"] },
    ],
    [
      "is wrong with other content",
      `echo two > saved/d/f; ${quietly("saved/d/f")}`,
      { same: 3, wrong: ["d/f"] },
    ],
    ["is wrong without a file", `rm saved/d/f; ${quietly("saved/d")}`, { same: 3, wrong: ["d/f"] }],
    ["is wrong with another mode", "chmod 777 saved/d", { same: 4, wrong: ["d"] }],
    [
      "is not wrong if a later write has kept the date",
      `echo two > live/d/f; ${quietly("live/d/f")}`,
      { same: 3, changed: ["d/f"] },
      0,
    ],
  ];
  for (const [name, script, want, settledMs] of rows)
    it(name, () => assertComparison(makeFolders(script), want, settledMs));

  it("is wrong without an ACL", async () => {
    const cwd = makeFolders("chmod 644 */d/f");
    assert.ok(setXattr(join(cwd, "live/d/f"), accessAcl, readableByUser5));
    await assertComparison(cwd, { same: 3, wrong: ["d/f"] });
  });
});

function makeFolders(script: string): string {
  const cwd = tempFolder("compare");
  execFileSync("sh", ["-ec", `${setUp}; ${script}`], { cwd });
  return cwd;
}

async function assertComparison(cwd: string, want: object, settledMs = Infinity): Promise<void> {
  const { signal } = new AbortController();
  const { sameFiles, changed, corrupt } = await compareFolders(
    join(cwd, "saved"),
    join(cwd, "live"),
    { settledMs, signal },
  );
  assert.deepEqual(
    { same: sameFiles, changed: changed.first, wrong: corrupt.first },
    { changed: [], wrong: [], ...want },
  );
}
