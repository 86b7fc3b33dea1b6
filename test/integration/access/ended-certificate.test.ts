import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { issueCertificate } from "../../../src/ca/issuing/issue-certificate.ts";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { createKeyAndCsr } from "../../../src/ca/x509/csr.ts";
import { shiftedClock } from "../../support/cluster/shifted-clock.ts";
import {
  getJson,
  joinSwarm,
  nodeIdOf,
  skep,
  swarmInfo,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import { until } from "../../support/until.ts";

const dayMs = 86_400_000;

describe("a node whose certificate expired while it was down", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 3 });
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("says that it must join again if it was removed meanwhile", async () => {
    const manager = must(cluster.spares[0], "a daemon");
    const worker = must(cluster.spares[1], "a daemon");
    const root = createRootCa(Date.now() - 365 * dayMs);
    const [certFile, keyFile] = [
      join(manager.host.stateDir, "c"),
      join(manager.host.stateDir, "k"),
    ];
    writeFileSync(certFile, root.certificatePem);
    writeFileSync(keyFile, root.privateKeyPem);
    await skep(manager, "swarm", "init", "--ca-cert", certFile, "--ca-key", keyFile);
    await joinSwarm(worker, "worker", manager);
    const nodeId = await nodeIdOf(worker);
    const { ID: clusterId } = await getJson<{ ID: string }>(manager, "/swarm");
    await worker.stop("SIGKILL");
    await skep(manager, "node", "rm", "--force", nodeId);
    const { privateKeyPem, csrPem } = createKeyAndCsr();
    const certificatePem = issueCertificate({
      ...{ rootCert: root.certificatePem, rootKey: root.privateKeyPem, csrPem, nodeId, clusterId },
      ...{ role: "worker", expiryMs: 90 * dayMs, nowMs: Date.now() - 92 * dayMs },
    });
    const folder = join(worker.host.stateDir, "d/swarm/certificates");
    writeFileSync(join(folder, "swarm-node.crt"), certificatePem);
    writeFileSync(join(folder, "swarm-node.key"), privateKeyPem);
    await worker.start();
    const said = await until("why nobody serves it", 15_000, async () => {
      const membership = await swarmInfo(worker);
      return membership.LocalNodeState === "error" ? membership.Error : undefined;
    });
    assert.match(said, /leave and join again/);
  });

  it("is not called expired after it has issued its own, as the only manager", async () => {
    const manager = must(cluster.spares[2], "a daemon");
    // TLS goes by the machine's clock, so the swarm is founded in the past, with certificates that end in a moment.
    const leftMs = 20_000;
    await manager.stop();
    await manager.start(shiftedClock(manager.host, leftMs - 90 * dayMs).prefix);
    await skep(manager, "swarm", "init");
    await manager.stop();
    const file = join(manager.host.stateDir, "d/swarm/certificates/swarm-node.crt");
    const endMs = Date.parse(new X509Certificate(readFileSync(file)).validTo);
    await until("the certificate's end", 2 * leftMs, () => Date.now() > endMs + 1_000);
    await manager.start();
    await until("its own certificate", 60_000, () =>
      readFileSync(manager.logFile, "utf8").includes("issued itself a new certificate"),
    );
    await until(
      "no problem",
      30_000,
      async () => (await manager.skep("status")).exitCode === 0,
      1_000,
    );
  });
});
