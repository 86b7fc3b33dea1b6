import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { issueCertificate } from "../../../src/ca/issuing/issue-certificate.ts";
import { createRootCa } from "../../../src/ca/issuing/root-ca.ts";
import { createKeyAndCsr } from "../../../src/ca/x509/csr.ts";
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
  this.timeout(60_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 2 });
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
});
