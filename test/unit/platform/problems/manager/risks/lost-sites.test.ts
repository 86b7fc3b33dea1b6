import type { ClusterSpecInput } from "../../../../../../src/gen/skep/ClusterSpec.ts";
import type { FloatingAddressInput } from "../../../../../../src/gen/skep/FloatingAddress.ts";
import type { Node, NodeInput } from "../../../../../../src/gen/skep/Node.ts";
import type { SiteCertificateInput } from "../../../../../../src/gen/skep/SiteCertificate.ts";
import { addressRisks } from "../../../../../../src/platform/problems/manager/risks/address-risks.ts";
import { siteExpiries } from "../../../../../../src/platform/problems/manager/risks/site-expiries.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { aHost, aNamedService, down, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";
import { ago, nowMs } from "../detection/tasks.ts";

const ip = "10.77.0.100";
const edge = { spec: { annotations: { labels: { edge: "true" } } } };
const selecting = { annotations: { labels: { "skep.routes.nodes": "edge" } } };
const standby = aHost(2, { floating: { reports: [{ ip }] } });
const risk = (text: RegExp, remedy = /./) => having([{ risk: { text, remedy } }]);

interface Given {
  address?: FloatingAddressInput;
  others?: Node[];
  own?: NodeInput;
  spec?: ClusterSpecInput;
  sites?: string[];
}

table(
  "the addresses that are lost with a node",
  ({ address, others = [standby], own, spec = {}, sites = [] }: Given) => {
    const node = aHost(1, {}, { ...down, ...own });
    const floating = { addresses: address ? [{ ip, nodeId: "node1", ...address }] : [] };
    return addressRisks(
      stateWith({
        cluster: [aCluster({ spec, floating })],
        node: [node, ...others],
        service: [aNamedService("hook")],
      }),
      node,
      new Map(sites.map((name) => [name, [ip]])),
    );
  },
  {
    "exclude one that moves": [{ address: { hook: "hook" } }, []],
    "include one whose hook is gone": [{ address: { hook: "old" } }, risk(/its hook old is gone/)],
    "include a restored one": [{ address: { isRestored: true } }, risk(/since the restore/)],
    "exclude that of another node": [{ address: { isRestored: true, nodeId: "node2" } }, []],
    "include that of the only node": [{ address: {}, others: [] }, risk(/no other node to go to$/)],
    "include one that moves to a node without a proxy": [
      { address: {}, spec: selecting, sites: ["a.test"] },
      risk(/serves no routes/, /--label-add edge=true host2/),
    ],
    "exclude it if there are no sites": [{ address: {}, spec: selecting }, []],
    "exclude one that moves to a proxy": [{ address: {}, sites: ["a.test"] }, []],
    "say why no other node takes one": [
      { address: {}, others: [aHost(2, {}, down)] },
      risk(/to go to \(.+\)$/),
    ],
    "include its own if DNS has that": [
      { own: { status: { state: "DOWN", addr: ip } }, sites: ["a.test"] },
      risk(/no answer at 10.77.0.100/, /address add ADDRESS/),
    ],
    "advise a floating one that exists": [
      {
        own: { status: { state: "DOWN", addr: ip } },
        address: { ip: "10.77.0.9", nodeId: "node2" },
        sites: ["a.test"],
      },
      risk(/no answer at/, /^point DNS at 10.77.0.9/),
    ],
    "may include one that no node knows": [
      { sites: ["a.test"] },
      risk(/if DNS sends them to this host/),
    ],
    "include that of the only proxy": [
      { own: edge, spec: selecting, others: [], sites: ["a.test"] },
      risk(/no other node serves routes/, /^add a host/),
    ],
  },
);

const directory = "https://ca.test/";
const served = { issuer: "ISSUER_ACME", origin: directory, expiresAt: ago(-3_600) } as const;

table(
  "the certificate of a site that expires",
  (given: SiteCertificateInput) =>
    siteExpiries(
      stateWith({
        cluster: [aCluster({ acme: { spec: { directory } } })],
        certificate: [{ id: "a.test", wanted: "ISSUER_ACME", served, ...given }],
      }),
      nowMs,
    ),
  {
    "is not listed before its renewal": [{ acme: { renewAt: ago(-60) } }, []],
    "is listed if its renewal fails": [
      { acme: { directory, setback: { error: "refused", failures: 5, since: ago(900_000) } } },
      having([{ atMs: nowMs + 3_600_000, remedy: /acme retry/ }]),
    ],
    "is listed if it is no longer ordered": [
      { wanted: "ISSUER_CLUSTER" },
      having([{ remedy: /acme set/ }]),
    ],
    "is listed with its secret": [
      { wanted: "ISSUER_SECRET", served: { issuer: "ISSUER_SECRET", origin: "tls" } },
      having([{ remedy: /secret update tls/ }]),
    ],
    "is not listed before one is served": [{ served: null }, []],
  },
);
