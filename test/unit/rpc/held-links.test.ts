import assert from "node:assert/strict";
import { silentLogger } from "../../../src/base/log.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import type { NodeRoleName } from "../../../src/rpc/roles.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../../support/certificates/test-certificates.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";

describe("links that are held", () => {
  const log = silentLogger;
  const pools: ChannelPool[] = [];
  let ca: TestCa;
  let server: RpcServer;
  let address: string;

  before(async () => {
    ca = new TestCa("cluster-a");
    server = new RpcServer({ identity: fixedIdentity(ca.identity("m0", "manager")), log });
    address = `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  });
  after(async () => {
    for (const pool of pools) pool.stop();
    await server.stop(0);
  });

  /** Opens links that send a message at once. Each resolves with the answer, or with the code of its end. */
  function open(role: NodeRoleName, protocol: string, count: number): Promise<string>[] {
    const pool = new ChannelPool({ identity: fixedIdentity(ca.identity("n1", role)), log });
    pools.push(pool);
    const ask = (resolve: (outcome: string) => void): void => {
      const link = pool.link(address, protocol, {
        onOpen() {},
        onDrain() {},
        onMessage: (bytes) => resolve(bytes.toString()),
        onEnd: ({ code }) => resolve(code),
      });
      link.send(Buffer.from("early"));
    };
    return Array.from({ length: count }, () => new Promise(ask));
  }

  for (const { role, want } of [
    { role: "manager", want: "early" },
    { role: "worker", want: "PERMISSION_DENIED" },
  ] as const) {
    it(`are limited, and those of a ${role} end as "${want}" once they are served`, async () => {
      const protocol = `${role}/1`;
      const release = server.holdLinks(protocol);
      const links = open(role, protocol, 5);
      // The end of the one that is too many shows that all others are waiting.
      assert.equal(await Promise.race(links), "UNAVAILABLE");
      server.addLinks(protocol, "manager", (_, link) => (bytes) => link.send(bytes));
      release();
      const outcomes = await Promise.all([...links, ...open(role, protocol, 1)]);
      assert.equal(outcomes.filter((outcome) => outcome === want).length, 5);
    });
  }
});
