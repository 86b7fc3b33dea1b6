import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { findListenConflict } from "../../../src/daemon/config/needed-ports.ts";
import { currentKeyId, parseSnapshots } from "../../../src/platform/backups/restic/output.ts";

describe("output of other programs that cannot be read", () => {
  const notLists = [
    "",
    "Fatal: x",
    '[{"id":"a","time":',
    "{}",
    "[null]",
    '[{"time":"2026-01-01"}]',
  ];

  for (const given of notLists) {
    it(`fails one call of restic, and names the command: ${given || "none"}`, () => {
      assert.throws(() => parseSnapshots(given), { code: "INTERNAL", message: /restic snapshots/ });
      assert.throws(() => currentKeyId(given), { code: "INTERNAL", message: /restic key list/ });
    });
  }

  it("gives no snapshot an unknown time, by which it could expire", () => {
    assert.throws(() => parseSnapshots('[{"id":"a","time":"soon"}]'), { code: "INTERNAL" });
  });

  it("only costs the name of a port's owner when ss cannot run", async () => {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const path = process.env["PATH"];
    process.env["PATH"] = "/nonexistent";
    try {
      const { port } = server.address() as AddressInfo;
      assert.match(await findListenConflict(`127.0.0.1:${port}`), /is held by another program/);
    } finally {
      process.env["PATH"] = path;
      server.close();
    }
  });
});
