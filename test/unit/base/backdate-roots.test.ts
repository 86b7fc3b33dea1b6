import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type SecureContextOptions } from "node:tls";
import { errnoCode } from "../../../src/base/errors.ts";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { contextOptions } from "../../../src/rpc/credentials.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { datedRoot } from "../../support/certificates/dated-root.ts";

const dayMs = 86_400_000;

describe("the start of a root certificate", () => {
  it("is 1970 for a swarm, whose root outlasts a clock that is behind", () => {
    for (const nowMs of [0, Date.now() + dayMs]) {
      const root = new X509Certificate(createRootCa(nowMs).certificatePem);
      assert.equal(root.validFromDate.getTime(), 0);
      assert.ok(root.validToDate.getUTCFullYear() >= 2045);
    }
  });

  for (const days of [1, 15_000]) {
    it(`is ignored between nodes if it is ${days} days away`, async () => {
      const { own, unchanged } = nodeOptions(Date.now() + days * dayMs);
      assert.equal(await handshake(own, own), "accepted");
      assert.equal(await handshake(own, unchanged), "CERT_NOT_YET_VALID");
    });
  }

  it("may be overwritten on one side only", async () => {
    const { own, unchanged } = nodeOptions(Date.now() - dayMs);
    assert.equal(await handshake(own, unchanged), "accepted");
    assert.equal(await handshake(unchanged, own), "accepted");
  });

  it("does not make another root trusted", async () => {
    const [one, other] = [nodeOptions(Date.now() + dayMs), nodeOptions(Date.now() + dayMs)];
    assert.notEqual(await handshake(one.own, other.own), "accepted");
  });
});

/** The TLS options of a node under a root that starts at `fromMs`: its own, and with that root unchanged. */
function nodeOptions(fromMs: number) {
  const root = datedRoot(fromMs);
  const own = contextOptions(new CaFixture(Date.now(), root).identity("m", "manager"));
  return { own, unchanged: { ...own, ca: root.certificatePem } };
}

async function handshake(served: SecureContextOptions, dialed: SecureContextOptions) {
  const server = createServer({ ...served, requestCert: true }, (socket) => socket.end("accepted"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const socket = connect({ ...dialed, host: "127.0.0.1", port, servername: "swarm-manager" });
  try {
    return await once(socket, "data").then(String, errnoCode);
  } finally {
    socket.destroy();
    server.close();
  }
}
