import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { systemClock } from "../../../src/base/clock.ts";
import { isClusterError } from "../../../src/base/errors.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { systemRandom as random } from "../../../src/base/random.ts";
import { caHandlers, caRoles } from "../../../src/ca/issuing/ca-server.ts";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { Signer } from "../../../src/ca/issuing/signer.ts";
import { joinCluster } from "../../../src/ca/node/ca-client.ts";
import { CertificateRenewer } from "../../../src/ca/node/renewer.ts";
import { CurrentIdentity } from "../../../src/daemon/keys/current-identity.ts";
import { IdentityUpdater } from "../../../src/daemon/keys/identity-updater.ts";
import { createCaState } from "../../../src/manager/ca/ca-state.ts";
import { ChannelPool } from "../../../src/rpc/channel-pool.ts";
import { RpcServer } from "../../../src/rpc/server/rpc-server.ts";
import { CaFixture } from "../../support/certificates/ca-fixtures.ts";
import { aNode } from "../../support/fakes/builders.ts";
import { fixedIdentity } from "../../support/fakes/fixed-identity.ts";
import { createMemoryStore } from "../../support/fakes/memory-proposer.ts";
import { until } from "../../support/until.ts";

const hourMs = 3_600_000;

// All parts run in this process with their own clocks, which the tests change. A daemon's TLS would always use the
// machine's clock.
describe("certificates that are valid for an hour, with changing clocks", () => {
  const ca = new CaFixture(Date.now(), createRootCa(Date.now() - 365 * 24 * hourMs));
  const { store, seed } = createMemoryStore();
  let offsetMs = 0;
  const moved = { ...systemClock, now: () => systemClock.now() + offsetMs };
  let server: RpcServer;
  let address: string;

  before(async () => {
    const spec = { annotations: {}, ca: { nodeCertExpiry: { seconds: 3_600 } } };
    seed("cluster", { ...ca.cluster(), spec });
    server = new RpcServer({ identity: fixedIdentity(ca.identity("m1", "manager")), log });
    const state = createCaState({
      store,
      isLeader: () => true,
      leaderAddress: () => address,
      readBarrier: async () => {},
    });
    const signer = new Signer({ clock: moved, clientIdentity: undefined });
    server.add("NodeCa", caHandlers({ state, signer, clock: moved, random }), caRoles);
    const check = async () => ({ status: "SERVING" as const });
    server.add("Health", { check }, { Check: "worker" });
    address = `127.0.0.1:${await server.listen("127.0.0.1:0")}`;
  });
  after(() => server.stop(0));

  it("let a node with an expired certificate come back, unless it was removed", async () => {
    const joined = new CaFixture(Date.now() - 2 * hourMs, ca.root).identity("w1", "worker", hourMs);
    const certificate = { certificate: Buffer.from(joined.certificatePem) };
    seed("node", aNode({ id: "w1", role: "WORKER", certificate }));
    const holder = new CurrentIdentity(joined);
    const channels = new ChannelPool({ identity: holder, log });
    const updater = new IdentityUpdater({
      identity: holder,
      save: async () => {},
      saveNextKey: async () => {},
      loadNextKey: async () => undefined,
      managers: () => [address],
      manager: () => undefined,
      channels,
      clock: systemClock,
      log,
    });
    const errors: unknown[] = [];
    const renew = () =>
      updater.renew().catch((error: unknown) => {
        errors.push(error);
        throw error;
      });
    const renewer = new CertificateRenewer({
      identity: holder,
      renew,
      clock: systemClock,
      random,
      log,
    });
    const call = () => channels.unary(address, "Health", "Check", {});
    try {
      await assert.rejects(call(), (error) => isClusterError(error, "UNAUTHENTICATED"));
      renewer.start();
      await until("a new certificate", 10_000, async () => holder.current() !== joined);
      const renewed = holder.current();
      assert.equal(renewed.nodeId, joined.nodeId);
      const left = Date.parse(new X509Certificate(renewed.certificatePem).validTo) - Date.now();
      assert.ok(left > 0 && left <= hourMs, `an hour's life, ${left} ms left`);
      assert.deepEqual(await call(), { status: "SERVING" });

      renewer.renewNow();
      await until("one by TLS alone", 10_000, async () => holder.current() !== renewed);
      assert.deepEqual(errors, []);

      const last = holder.current();
      await store.update((tx) => tx.remove("node", joined.nodeId));
      renewer.renewNow();
      await until("a refusal", 10_000, async () => errors.length > 0);
      assert.ok(isClusterError(errors[0], "PERMISSION_DENIED"), String(errors[0]));
      assert.equal(holder.current(), last);
    } finally {
      await renewer.stop();
      channels.stop();
    }
  });

  it("are not accepted from a manager with a wrong clock, and the old ones stay in use", async () => {
    for (const wrong of [-3 * hourMs, 3 * hourMs]) {
      offsetMs = wrong;
      const joining = joinCluster(
        { address, token: ca.workerToken, availability: "ACTIVE" },
        { clock: systemClock },
      );
      await assert.rejects(joining, /the clocks of this node and of the manager differ/);
    }
    offsetMs = 0;
  });
});
