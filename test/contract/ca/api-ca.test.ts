import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readKeyPair } from "../../../src/base/tls-files.ts";
import { ensureCa, issueServer } from "../../../src/cli/access/api-certificates.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, tempFolder } from "../../support/folders.ts";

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

  it("is completed with the key of an interrupted run", async () => {
    const folder = await caWithout("ca.pem");
    const before = readFiles(folder)["ca-key.pem"];
    assert.equal(await ensureCa(folder), true);
    assert.equal(readKeyPair(join(folder, "ca.pem"), join(folder, "ca-key.pem")).key, before);
  });

  it("is not replaced on a manager that has only its certificate", async () => {
    const folder = await caWithout("ca-key.pem");
    const before = readFiles(folder);
    assert.equal(await ensureCa(folder), false);
    assert.deepEqual(readFiles(folder), before);
  });
});

durableChanges("the API's CA", {
  "never has a certificate without its key": {
    change: (folder) => ensureCa(folder),
    read(folder) {
      const { "ca-key.pem": key, "ca.pem": cert } = readFiles(folder);
      return [key, cert].map((pem) => pem?.includes("-----END "));
    },
    states: [
      [undefined, undefined],
      [true, true],
    ],
    between: [[true, undefined]],
  },
});

async function caWithout(file: string): Promise<string> {
  const folder = tempFolder("ca");
  await ensureCa(folder);
  rmSync(join(folder, file));
  return folder;
}
