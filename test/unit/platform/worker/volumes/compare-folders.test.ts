import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { compareFolders } from "../../../../../src/platform/worker/volumes/verify/compare-folders.ts";
import { tempFolder } from "../../../../support/folders.ts";

const setUp = `mkdir -p live/d; echo one > live/d/f; ln -s d/f live/l; mkfifo live/p; echo > "live/$(printf '\\377')"
find live -exec touch -h -d 2020-01-01 {} +; cp -a live saved`;
const quietly = (path: string) => `touch -d 2020-01-01 ${path}`;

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
      "is wrong without an ACL",
      "chmod 644 */d/f; setfacl -m u:5:r live/d/f",
      { same: 3, wrong: ["d/f"] },
    ],
    [
      "is not wrong if a later write has kept the date",
      `echo two > live/d/f; ${quietly("live/d/f")}`,
      { same: 3, changed: ["d/f"] },
      0,
    ],
  ];
  for (const [name, script, want, settledMs = Infinity] of rows) {
    it(name, async () => {
      const cwd = tempFolder("compare");
      execFileSync("sh", ["-ec", `${setUp}; ${script}`], { cwd });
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
    });
  }
});
