import assert from "node:assert/strict";
import { mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { readConfig } from "../../../src/daemon/config/config.ts";
import { realFolder } from "../../../src/daemon/config/real-folder.ts";
import { tempFolder } from "../../support/folders.ts";

describe("the real path of a folder", () => {
  const root = realpathSync(tempFolder("real"));

  before(() => {
    mkdirSync(join(root, "real/inner"), { recursive: true });
    symlinkSync(join(root, "real"), join(root, "link"));
    symlinkSync("link", join(root, "link-to-link"));
    symlinkSync("real/yet-to-be-made", join(root, "dangling"));
    symlinkSync("loop", join(root, "loop"));
  });

  const cases = [
    { name: "no link", given: "real/inner", want: "real/inner" },
    { name: "a link above the folder", given: "link/inner", want: "real/inner" },
    { name: "a link as the folder itself", given: "link-to-link", want: "real" },
    { name: "new folders below a link", given: "link/new/er", want: "real/new/er" },
    {
      name: "a link to a folder that does not exist yet",
      given: "dangling/a",
      want: "real/yet-to-be-made/a",
    },
    { name: "superfluous slashes and dots", given: "real//inner/../new/", want: "real/new" },
  ];
  for (const { name, given, want } of cases) {
    it(`is found with ${name}`, () => {
      assert.equal(realFolder(`${root}/${given}`), join(root, want));
    });
  }

  it("cannot be found for circular links, and the error names the option", () => {
    assert.throws(() => readConfig(["--exec-root", join(root, "loop")]), {
      code: "INVALID_ARGUMENT",
      message: /option --exec-root: ".*loop" is not a folder that can be reached \(ELOOP/,
    });
  });
});
