import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../support/cluster/test-daemon.ts";
import { tempFolder } from "../support/folders.ts";

describe("the checks before the demo and the tests", () => {
  const asRoot = { uname: "echo Linux", id: "echo 0", dirname: "echo scripts" };
  const rows: [script: string, programs: Record<string, string>, want: string][] = [
    ["check-machine", { uname: "echo Darwin" }, "is not Linux"],
    ["check-machine", { id: "echo 1000" }, "you are not root"],
    ["check-machine", { unshare: "exit 1" }, "may not create namespaces"],
    ["install-deps", {}, "has no apt"],
    ["install-deps", { id: "echo 1000", "apt-get": "exit 1" }, "Only root can install"],
  ];
  for (const [script, programs, want] of rows) {
    it(`say "${want}", and what can run instead`, () => {
      const PATH = tempFolder("programs");
      for (const [name, text] of Object.entries({ ...asRoot, ...programs }))
        writeFileSync(join(PATH, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
      const { status, stderr } = spawnSync("/bin/bash", [`scripts/${script}`, "host"], {
        cwd: projectRoot,
        env: { PATH },
        encoding: "utf8",
      });
      assert.equal(status, 1);
      assert.match(stderr, new RegExp(`${want}.*npm ci && npm test`, "s"));
    });
  }
});
