import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { readCommands } from "../../../scripts/manual/commands.ts";
import { manPages } from "../../../scripts/manual/man-pages.ts";
import { literal, table } from "../../../scripts/manual/markdown.ts";
import { referencePages } from "../../../scripts/manual/reference.ts";
import { allCommands } from "../../support/manual/cli-commands.ts";
import { releasedFolder } from "../../support/testdata.ts";

const root = join(releasedFolder, "../..");

describe("the generated reference", function () {
  // The first test loads all commands.
  this.timeout(60_000);

  it("is current", async () => {
    for (const [path, text] of Object.entries(await referencePages())) {
      assert.ok(
        readFileSync(join(root, path), "utf8") === text,
        `${path} is out of date. To write it again, run: node dist/scripts/manual/write-reference.js`,
      );
    }
  });

  it("has every command with its flags, as the man pages have", async () => {
    const markdown = (await referencePages())["docs/reference/skep.md"] ?? "";
    const sections = markdown.split(/^#+ /m);
    const man = new Map(manPages(await readCommands()));
    for (const { path, command } of await allCommands()) {
      const section = sections.find((text) => text.startsWith(`skep ${path}\n`));
      const roff = man.get(`man1/skep-${path.split(" ")[0]}.1`)?.replaceAll("\\-", "-");
      for (const text of [section, roff]) {
        assert.ok(text !== undefined, path);
        const missing = command.options.filter(
          ({ hidden, flags }) => !hidden && !text.replaceAll("\\|", "|").includes(flags),
        );
        assert.deepEqual(missing, [], path);
      }
    }
  });

  it("keeps help texts from being read as Markdown", () => {
    assert.equal(
      table(["a"], [[literal("<n> of a|b, *_x_y, `<c>`")]]),
      "| a |\n| --- |\n| \\<n> of a\\|b, \\*\\_x_y, `<c>` |",
    );
  });
});
