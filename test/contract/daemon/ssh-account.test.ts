import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { invitation } from "../../../src/cli/user/invitation.ts";
import { SshAccount } from "../../../src/daemon/access/ssh-account.ts";
import { tempFolder } from "../../support/folders.ts";

describe("the ssh server of the users' account", () => {
  it("tells its settings before its socket has started it", async () => {
    const [folder, path] = [tempFolder("sshd"), process.env["PATH"]];
    const sshd = `#!/bin/sh
      [ -d ${folder}/run ] || { echo "Missing privilege separation directory: ${folder}/run" >&2; exit 255; }
      echo listenaddress 0.0.0.0:2222`;
    writeFileSync(join(folder, "sshd"), sshd, { mode: 0o755 });
    process.env["PATH"] = folder;
    try {
      const facts = await new SshAccount(folder, async () => {}).inspectSshd();
      assert.deepEqual(facts, { port: 2222, obstacle: "", hostKeys: [] });
    } finally {
      process.env["PATH"] = path;
    }
  });

  for (const [host, port, want] of [
    ["100.101.0.1", 22, true],
    ["a.example.ts.net", 22, true],
    ["100.101.0.1", 2222, false],
    ["100.128.0.1", 22, false],
  ] as const) {
    it(`${want ? "may be" : "is not"} Tailscale's at ${host}:${port}`, () => {
      assert.equal(invitation("ci", [{ host, port, hostKeys: [] }]).includes("Tailscale"), want);
    });
  }
});
