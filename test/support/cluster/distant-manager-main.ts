import { runCommand } from "../../../src/base/command.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { caRoles } from "../../../src/ca/issuing/ca-server.ts";
import { callNodeCa } from "../../../src/ca/node/join-channel.ts";
import type { NodeCaHandlers } from "../../../src/gen/skep/NodeCa.ts";
import type { ServiceHandlers } from "../../../src/rpc/api.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { TestCa } from "../certificates/test-certificates.ts";
import { fixedIdentity } from "../fakes/fixed-identity.ts";

// Runs on a test host, and calls a manager on 127.0.0.1 by each name among its arguments, as a node and as a host that
// joins. The first packet of each connection is lost, so that connecting takes a second.

const ca = new TestCa("cluster-a");
const identity = fixedIdentity(ca.identity("manager1", "manager"));
const server = new RpcServer({ identity, log: silentLogger });
const handlers: ServiceHandlers<NodeCaHandlers> = {
  getRootCaCertificate: async () => ({ certificate: Buffer.from("root") }),
  startJoinProbe: async () => ({}),
  issueNodeCertificate: async () => ({}),
};
server.add("NodeCa", handlers, caRoles);
const port = await server.listen("127.0.0.1:0");
const input = `table ip distance {
  set seen { type inet_service; flags dynamic; }
  chain input {
    type filter hook input priority 0;
    tcp dport ${port} tcp sport != @seen add @seen { tcp sport } drop
  }
}`;
await runCommand("nft", ["-f", "-"], { input });
const pool = new ChannelPool({ identity, log: silentLogger });
const method = "GetRootCaCertificate";
const calls = process.argv.slice(2).flatMap((name) => {
  const address = `${name}:${port}`;
  return [
    pool.unary(address, "NodeCa", method, {}, { timeoutMs: 30_000 }),
    callNodeCa(address, { kind: "nobody" }, method, {}, Date.now() + 30_000),
  ];
});
const results = await Promise.allSettled(calls);
const words = results.map((result) =>
  result.status === "fulfilled" ? "answered" : String(result.reason),
);
process.stdout.write(words.join("\n"));
pool.stop();
await server.stop(100);
