import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ensureCa, issueServer } from "../../../src/cli/access/api-certificates.ts";

describe("the API's CA", () => {
  it("is valid since 1970, under its own signature, and signs for a server", async () => {
    const folder = mkdtempSync(join(tmpdir(), "skep-ca-"));
    const read = (name: string) => new X509Certificate(readFileSync(join(folder, name)));
    try {
      await ensureCa(folder);
      await issueServer(folder, ["example.test"], 1);
      const [root, server] = [read("ca.pem"), read("server.pem")];
      assert.deepEqual([root.validFromDate.getTime(), root.ca], [0, true]);
      assert.ok(root.validToDate.getTime() > Date.now() + 7000 * 86_400_000);
      assert.ok(root.verify(root.publicKey));
      assert.ok(server.checkIssued(root) && server.verify(root.publicKey));
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
