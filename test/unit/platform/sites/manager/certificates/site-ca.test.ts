import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { must } from "../../../../../../src/base/assert.ts";
import { isTrusted } from "../../../../../../src/ca/x509/trust.ts";
import { clusterStateDigest } from "../../../../../../src/platform/backups/manager/repository/schedule.ts";
import { readPair } from "../../../../../../src/platform/sites/manager/certificates/read-pair.ts";
import { CertificateLeader } from "../../../../../support/certificates/certificate-leader.ts";
import { dayMs } from "../../../../../support/certificates/site-certificates.ts";

describe("the cluster's CA for sites", () => {
  let leader: CertificateLeader;
  beforeEach(() => {
    leader = new CertificateLeader();
  });
  afterEach(() => leader.stop());

  const pass = (ms = 0) => leader.memory.clock.run(ms);
  const served = (host: string) => must(leader.certificate(host)?.served, host);

  it("costs a cluster without routes nothing", async () => {
    await pass(dayMs);
    assert.deepEqual([leader.memory.proposer.proposals, leader.memory.clock.pending], [0, 0]);
  });

  it("signs each routed host once, with a root that users can get", async () => {
    const hosts = ["shop.test", "*.example.com", `${"a".repeat(63)}.example.com`];
    for (const host of hosts) leader.route(host);
    await pass(1_000);
    const { certificate: root } = await leader.control.getSiteCa({});
    for (const host of hosts) {
      const { chain, key } = served(host);
      assert.ok(isTrusted(chain, root));
      assert.deepEqual(readPair(host, chain + key).names, [host]);
    }
    assert.equal(leader.memory.proposer.proposals, 1);
    assert.match(new X509Certificate(root).subject, /^CN=Skep sites /);
  });

  it("signs again after 60 days and after a rotation, and forgets a host without a route", async () => {
    leader.route("shop.test");
    await pass(59 * dayMs);
    const first = served("shop.test");
    await pass(2 * dayMs);
    assert.notEqual(served("shop.test").key, first.key);
    const digest = clusterStateDigest(leader.memory.store.view());
    const { certificate: root } = await leader.control.rotateSiteCa({});
    await pass();
    assert.ok(isTrusted(served("shop.test").chain, root) && !isTrusted(first.chain, root));
    assert.notEqual(clusterStateDigest(leader.memory.store.view()), digest, "a backup is due");
    await leader.unroute("shop.test");
    await pass();
    assert.equal(leader.certificate("shop.test"), undefined);
  });

  it("shows no key in an answer", async () => {
    await leader.stop();
    const spec = { directory: "https://ca.test/" };
    const answers = [
      await leader.control.getSiteCa({}),
      await leader.control.setAcme({ spec, agreesToTerms: true }),
      await leader.control.getCluster({}),
    ];
    assert.match(JSON.stringify(leader.memory.store.view().cluster()), /PRIVATE KEY/);
    assert.doesNotMatch(JSON.stringify(answers), /PRIVATE KEY/);
  });
});
