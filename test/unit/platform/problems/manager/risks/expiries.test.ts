import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { createRootCa } from "../../../../../../src/ca/issuing/root-ca.ts";
import type { ClusterInput } from "../../../../../../src/gen/skep/Cluster.ts";
import type { NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { listProblems } from "../../../../../../src/platform/problems/manager/detection/find-problems.ts";
import { forecast } from "../../../../../../src/platform/problems/manager/risks/forecast.ts";
import { dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { createMemoryStore } from "../../../../../support/fakes/memory-proposer.ts";
import { advisedCommands, assertAccepted } from "../../../../../support/manual/advised-commands.ts";

type Given = { readonly cluster?: ClusterInput; readonly node?: NodeInput };

describe("what expires", () => {
  const root = createRootCa(1_800_000_000_000).certificatePem;
  const endMs = Date.parse(new X509Certificate(root).validTo);
  const [end, later] = [toTimestamp(endMs), toTimestamp(endMs + 100 * dayMs)];
  const ofNode = (days: number): Given => {
    const { cert } = new OutsideCa().issue({
      names: ["node.test"],
      fromMs: endMs - days * dayMs,
      untilMs: endMs,
    });
    return { node: { certificate: { certificate: Buffer.from(cert) } } };
  };

  async function ask({ cluster, node }: Given, daysLeft: number) {
    const { store, seed, clock } = createMemoryStore(new FakeClock(endMs - daysLeft * dayMs));
    seed("cluster", aCluster(cluster));
    seed("node", aNode(node));
    const { expiries } = await forecast(store.view(), { node: "", sites: new Map() }, clock);
    const problems = (await listProblems(store.view(), clock)).map(({ text }) => text).join("\n");
    await assertAccepted(advisedCommands(problems));
    return { named: expiries.length, problems };
  }

  const rows: Record<string, [Given, RegExp]> = {
    "the API's certificate": [
      {
        node: {
          description: {
            apiCertificate: {
              expiresAt: end,
              caExpiresAt: later,
              folder: "/tls",
              names: ["*.a.test", "::1"],
            },
          },
        },
      },
      /server-cert --dir \/tls '\*.a.test' ::1"/,
    ],
    "one that was copied from another manager": [
      {
        node: {
          description: { apiCertificate: { expiresAt: end, caExpiresAt: later, names: ["a"] } },
        },
      },
      /server-cert a" makes where the CA is/,
    ],
    "the API's CA": [
      { node: { description: { apiCertificate: { expiresAt: later, caExpiresAt: end } } } },
      /--tlscacert/,
    ],
    "the swarm's root": [
      { cluster: { rootCa: { caCert: Buffer.from(root), caKey: Buffer.from("key") } } },
      /"skep swarm ca --rotate"/,
    ],
    "a root whose key is elsewhere": [
      { cluster: { rootCa: { caCert: Buffer.from(root) } } },
      /--external-ca/,
    ],
    "the root for sites": [{ cluster: { siteCa: { certificate: root } } }, /site-ca --rotate/],
    "a node's certificate that was not renewed": [ofNode(365), /renewal is overdue/],
  };
  for (const [name, [given, remedy]] of Object.entries(rows)) {
    it(`names ${name} for a month, and makes it a problem for two weeks`, async () => {
      assert.deepEqual(await ask(given, 31), { named: 0, problems: "" });
      assert.deepEqual(await ask(given, 15), { named: 1, problems: "" });
      assert.match((await ask(given, 13)).problems, remedy);
      assert.match((await ask(given, -1)).problems, /expired at/);
    });
  }

  it("names a site's own certificate, but none that the cluster renews", async () => {
    const { store, seed, clock } = createMemoryStore(new FakeClock(endMs - 20 * dayMs));
    for (const issuer of ["ISSUER_SECRET", "ISSUER_CLUSTER"] as const) {
      const served = { issuer, origin: "own", expiresAt: end };
      seed("certificate", { id: issuer, wanted: issuer, served });
    }
    const { expiries } = await forecast(store.view(), { node: "", sites: new Map() }, clock);
    const remedies = expiries.map(({ risk }) => risk?.remedy);
    assert.deepEqual(remedies, ['run "skep secret update own FILE"']);
  });

  it("leaves a short certificate alone that its node will renew", async () => {
    assert.deepEqual(await ask(ofNode(10), 2), { named: 0, problems: "" });
  });
});
