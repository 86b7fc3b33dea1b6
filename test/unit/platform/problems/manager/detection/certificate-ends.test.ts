import type { ApiCertificateInput } from "../../../../../../src/gen/skep/ApiCertificate.ts";
import type { ClusterInput } from "../../../../../../src/gen/skep/Cluster.ts";
import { toTimestamp } from "../../../../../../src/model/time.ts";
import { expiryProblems } from "../../../../../../src/platform/problems/manager/detection/expiries.ts";
import { dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";
import { aCluster, aNode } from "../../../../../support/fakes/builders.ts";
import { aHost, down, type State, stateWith } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

const endMs = 1_800_000_000_000;
const { cert } = new OutsideCa().issue({
  names: ["a.test"],
  fromMs: endMs - 50 * dayMs,
  untilMs: endMs,
});
const pem = Buffer.from(cert);
const root = (given: ClusterInput["rootCa"] = {}) => ({
  cluster: [aCluster({ rootCa: { caCert: pem, caKey: Buffer.from("key"), ...given } })],
});
const own = { certificate: { certificate: pem } };
const ends = { expiresAt: toTimestamp(endMs), caExpiresAt: toTimestamp(endMs + 99 * dayMs) };
const api = (given: ApiCertificateInput) => ({
  node: [aHost(1, { apiCertificate: { ...ends, ...given } })],
});
const warns = (text: RegExp) => having([{ kind: "expiry", text }]);

table(
  "the warning of an expiry",
  ([daysLeft, state]: [number, State]) =>
    [...expiryProblems(stateWith(state), endMs - daysLeft * dayMs)].flat(),
  {
    "comes two weeks ahead": [[14, root()], warns(/expires at .*"skep swarm ca --rotate"/)],
    "comes no sooner": [[15, root()], []],
    "stays after the end": [[0, root()], warns(/expired at/)],
    "knows an external CA": [[1, root({ caKey: Buffer.alloc(0) })], warns(/--external-ca/)],
    "knows that a rotation has begun": [[1, root({ rotation: {} })], warns(/waits for all nodes/)],
    "covers the root for sites": [
      [1, { cluster: [aCluster({ siteCa: { certificate: cert } })] }],
      warns(/site-ca --rotate/),
    ],
    "covers a node's overdue renewal": [[7, { node: [aNode(own)] }], warns(/overdue/)],
    "leaves a node time to renew": [[10, { node: [aNode(own)] }], []],
    "omits a node that is down": [[1, { node: [aNode({ ...own, ...down })] }], []],
    "names the folder of the API's CA": [
      [1, api({ folder: "/tls", names: ["a.test"] })],
      warns(/server-cert --dir \/tls a.test"/),
    ],
    "knows that this CA is elsewhere": [
      [1, api({ names: ["a.test"] })],
      warns(/server-cert a.test" makes where the CA is/),
    ],
    "has no command without names": [[1, api({})], warns(/--tlskey, then/)],
  },
);
