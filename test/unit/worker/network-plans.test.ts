import type { EndpointAssignment } from "../../../src/gen/skep/EndpointAssignment.ts";
import type { NetworkAssignment } from "../../../src/gen/skep/NetworkAssignment.ts";
import type { ServiceAssignment } from "../../../src/gen/skep/ServiceAssignment.ts";
import { planNetworkState } from "../../../src/worker/executor/network-state.ts";
import { type CheckFacts, planChecks } from "../../../src/worker/paths/plan-checks.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

const anEndpoint = (id: string, given: Parts<EndpointAssignment> = {}) =>
  partOf<EndpointAssignment>({
    id,
    taskId: id,
    nodeId: "node2",
    networkId: "n",
    serviceId: "web",
    serving: true,
    address: "10.0.1.2/24",
    dataPathAddress: "10.77.0.2",
    probeMtu: 1500,
    ports: [],
    ...given,
  });
const setOf = (endpoints: EndpointAssignment[], network: Parts<NetworkAssignment> = {}) => ({
  endpoint: new Map(endpoints.map((one) => [one.id, one])),
  network: new Map(
    ["n", "other"].map((id) => [
      id,
      partOf<NetworkAssignment>({ id, driverOptions: {}, ...network }),
    ]),
  ),
});
const task = anEndpoint("t");
const host = anEndpoint("h", { taskId: "", serviceId: "", serving: false, address: "10.0.1.9/24" });
const ingress = { ingress: true };

table(
  "a node probes",
  ([remote, network, facts]: [
    EndpointAssignment[],
    Parts<NetworkAssignment>?,
    Partial<CheckFacts>?,
  ]) => [
    ...planChecks(setOf([anEndpoint("own", { nodeId: "node1" }), ...remote], network), {
      nodeId: "node1",
      isAlone: false,
      missingNodes: [],
      hasFault: () => false,
      ...facts,
    }).values(),
  ],
  {
    "the path to a backend": [
      [[task, host]],
      having([{ kind: "path", nodeId: "node2", targets: [{ ip: "10.0.1.2" }] }]),
    ],
    "the peer's own address first on the ingress network": [
      [[task, host], ingress],
      having([{ targets: [{ ip: "10.0.1.9" }, { ip: "10.0.1.2" }], covers: [{ id: "t" }] }]),
    ],
    "no standalone container": [[[anEndpoint("t", { serviceId: "" })]], []],
    "nothing on a local network": [[[task], { localSpec: {} }], []],
    "nothing on an unknown network": [[[anEndpoint("t", { networkId: "gone" })]], []],
    "nothing on a network in which it has no address": [
      [[anEndpoint("t", { networkId: "other" })]],
      [],
    ],
    "no peer without backends": [[[host], ingress], []],
    "such a peer while its path is broken": [
      [[host], ingress, { hasFault: () => true }],
      having([{ kind: "path" }]),
    ],
    "a task that has a fault": [
      [[task], {}, { hasFault: (key) => key === "task/t" }],
      having([{ kind: "path" }, { kind: "task" }]),
    ],
    "the missing hosts that it has addresses of": [
      [[host], ingress, { missingNodes: ["node2", "node3"] }],
      having([{ kind: "host", nodeId: "node2" }]),
    ],
  },
);

const service = partOf<ServiceAssignment>({
  virtualIps: [],
  boundPorts: [],
  keepSourcePorts: [],
  ports: [
    { protocol: "TCP", publishMode: "INGRESS" },
    { protocol: "UDP", publishMode: "HOST" },
  ],
});

table(
  "the overlay is told",
  (set: ReturnType<typeof setOf>) =>
    planNetworkState(partOf({ ...set, service: new Map([["web", service]]) }), "node1"),
  {
    "the modes of ports": [
      setOf([]),
      having({
        services: [
          {
            ports: [
              { protocol: "tcp", mode: "ingress" },
              { protocol: "udp", mode: "host" },
            ],
          },
        ],
      }),
    ],
    "both ends of a tunnel": [
      setOf([anEndpoint("t", { peer: { port: 2 } })], {
        driverOptions: { encrypted: "" },
        tunnel: { port: 1 },
      }),
      having({
        networks: [{ encrypted: true, tunnel: { port: 1 } }, {}],
        endpoints: [{ peer: { port: 2 }, local: false }],
      }),
    ],
  },
);
