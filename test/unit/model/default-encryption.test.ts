import assert from "node:assert/strict";
import { withoutDefaultLabels } from "../../../src/api/syntax/network-settings.ts";
import { must } from "../../../src/base/assert.ts";
import type { ClusterSpec } from "../../../src/gen/skep/ClusterSpec.ts";
import { checkPublishedPorts } from "../../../src/manager/control/published-ports.ts";
import {
  checkJoiningAddress,
  planEncryption,
} from "../../../src/model/networks/default-encryption.ts";
import { encryptsAll } from "../../../src/model/networks/network-settings.ts";
import { withPreservedSettings } from "../../../src/model/preserved-settings.ts";
import { aCluster, aNode, aService } from "../../support/fakes/builders.ts";
import { stateWith } from "../../support/fakes/states.ts";

type Labels = Record<string, string>;
const on = { "skep.encrypted": "true" };
const off = { "skep.encrypted": "false" };
const specWith = (labels: Labels): ClusterSpec =>
  must(aCluster({ spec: { annotations: { labels } } }).spec ?? undefined, "the spec");
const able = { dataPathAddress: "10.0.0.1", blocker: "", hasKernelWireguard: true };
const bare = { ...able, blocker: "the kernel has no WireGuard", hasKernelWireguard: false };

describe("a new swarm", () => {
  const cases = [
    { name: "at a private address", host: able, want: "encrypted" },
    { name: "with wireguard-go", host: { ...bare, blocker: "" }, want: "encrypted" },
    { name: "at a private address without WireGuard", host: bare, want: "plain" },
    { name: "in 100.64/10", host: { ...bare, dataPathAddress: "100.64.0.1" }, want: "plain" },
    { name: "in fc00::/7", host: { ...bare, dataPathAddress: "fd00::1" }, want: "plain" },
    {
      name: "at a public address",
      host: { ...bare, dataPathAddress: "203.0.113.1" },
      want: "refused",
    },
    {
      name: "at a public IPv6 address",
      host: { ...bare, dataPathAddress: "2001:db8::1" },
      want: "refused",
    },
    { name: "whose port is held", host: { ...able, blocker: "port is held" }, want: "refused" },
    { name: "that asks for what the host lacks", labels: on, host: bare, want: "refused" },
  ];
  for (const { name, labels = {}, host, want } of cases) {
    it(`${name} is ${want}`, () => {
      const plan = () => planEncryption(specWith(labels), host);
      if (want === "refused") return assert.throws(plan, /init --encrypted=false/);
      const { spec, warning } = plan();
      assert.deepEqual([encryptsAll(spec), !warning], [want === "encrypted", want === "encrypted"]);
    });
  }
});

describe("a swarm that is encrypted by default", () => {
  const cases = [
    { name: "stays so if a client drops labels", sent: { a: "b" }, isEncrypted: true },
    { name: "shows the label once a client sets it", sent: on, isEncrypted: true },
    { name: "records that it was turned off", sent: off, isEncrypted: false },
  ];
  for (const { name, sent, isEncrypted } of cases) {
    it(name, () => {
      const stored = planEncryption(specWith({}), able).spec;
      // Both the API's handler and the leader carry the settings over.
      const spec = withPreservedSettings(withPreservedSettings(specWith(sent), stored), stored);
      assert.deepEqual(withoutDefaultLabels(spec.annotations?.labels ?? {}), sent);
      assert.equal(encryptsAll(spec), isEncrypted);
    });
  }
});

describe("a joining node", () => {
  const cases = [
    { name: "private, without a decision", labels: {}, address: "192.168.0.2", isRefused: false },
    { name: "public, without a decision", labels: {}, address: "203.0.113.2", isRefused: true },
    { name: "public, with encryption", labels: on, address: "203.0.113.2", isRefused: false },
    { name: "public, with the choice", labels: off, address: "203.0.113.2", isRefused: false },
  ];
  for (const { name, labels, address, isRefused } of cases) {
    it(`${name}, is ${isRefused ? "refused" : "accepted"}`, () => {
      const check = () => checkJoiningAddress(specWith(labels), address);
      (isRefused ? assert.throws : assert.doesNotThrow)(check, /public address/);
    });
  }
});

describe("publishing 51820", () => {
  const cases = [
    { name: "in an encrypted swarm", isRefused: true },
    { name: "in host mode", port: { publishMode: "HOST" }, isRefused: true },
    { name: "while one node uses it", ports: [51820, 51821], isRefused: true },
    {
      name: "in host mode, with a spared node",
      port: { publishMode: "HOST" },
      ports: [51820, 51821],
    },
    { name: "as TCP", port: { protocol: "TCP" } },
    { name: "in a plain swarm", labels: off },
    { name: "again", exists: true },
  ] as const;
  for (const given of cases) {
    const { name, isRefused, port, ports, labels, exists } = {
      ...{ isRefused: false, port: {}, ports: [51820], labels: on, exists: false },
      ...given,
    };
    it(`${name} is ${isRefused ? "refused" : "accepted"}`, () => {
      const published = {
        protocol: "UDP",
        publishMode: "INGRESS",
        publishedPort: 51820,
        ...port,
      } as const;
      const service = aService({ spec: { endpoint: { ports: [published] } } });
      const view = stateWith({
        cluster: [aCluster({ spec: specWith(labels) })],
        node: ports.map((wireguardPort) =>
          aNode({ id: `n${wireguardPort}`, description: { wireguardPort } }),
        ),
        service: exists ? [service] : [],
      });
      const check = () =>
        checkPublishedPorts(view, must(service.spec ?? undefined, "a spec"), service.id);
      (isRefused ? assert.throws : assert.doesNotThrow)(check, /carries the encrypted traffic/);
    });
  }
});
