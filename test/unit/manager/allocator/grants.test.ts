import type { ClusterInput } from "../../../../src/gen/skep/Cluster.ts";
import type { IpamConfigInput } from "../../../../src/gen/skep/IpamConfig.ts";
import type { Network, NetworkInput } from "../../../../src/gen/skep/Network.ts";
import type { NetworkSpecInput } from "../../../../src/gen/skep/NetworkSpec.ts";
import type { Service } from "../../../../src/gen/skep/Service.ts";
import type { Task, TaskInput } from "../../../../src/gen/skep/Task.ts";
import {
  allocateNetwork,
  isAllocated,
} from "../../../../src/manager/allocator/allocate-network.ts";
import {
  allocateEndpoint,
  ingressFullMessage,
  missingAddressReason,
  type NetworkDirectory,
} from "../../../../src/manager/allocator/allocate-service.ts";
import {
  allocateAttachments,
  awaitsAllocation,
} from "../../../../src/manager/allocator/allocate-task.ts";
import {
  hiddenRouteText,
  hiddenRouteWarnings,
} from "../../../../src/manager/allocator/hidden-routes.ts";
import { Ledger } from "../../../../src/manager/allocator/ledger.ts";
import { routesOfNodes } from "../../../../src/model/networks/node-routes.ts";
import { aCluster, aNetwork, aService, aTask } from "../../../support/fakes/builders.ts";
import { aHost, aRoutedService, stateWith } from "../../../support/fakes/states.ts";
import { having, table } from "../../../support/tables.ts";
import { aTaskOf } from "../../platform/storage/manager/volumes/mounting-services.ts";

const withSubnets = (ipv6Enabled: boolean, ...configs: IpamConfigInput[]) => ({
  ipv6Enabled,
  ipam: { configs },
});
const subnets = (...configs: object[]) => having({ granted: { ipam: { configs } } });
const dual = aNetwork({
  spec: { annotations: { name: "backend" }, ipv6Enabled: true },
  ipam: {
    configs: [
      { subnet: "10.0.1.0/24", gateway: "10.0.1.1" },
      { subnet: "fd01::/64", gateway: "fd01::1" },
    ],
  },
});
const bridge = aNetwork({ id: "local", spec: { driver: { name: "bridge" } } });
const directory = (ingress?: Network): NetworkDirectory => ({
  find: (target) => [dual, bridge].find(({ id }) => id === target),
  ingress,
});

function aLedger(): Ledger {
  const ledger = new Ledger();
  ledger.addNetwork(dual);
  return ledger;
}

table(
  "a new network beside one with both families",
  ([spec, networkDefaults = {}]: [NetworkSpecInput, ClusterInput["networkDefaults"]?]) =>
    allocateNetwork(aNetwork({ id: "new", spec }), aCluster({ networkDefaults }), aLedger()),
  {
    "gets the next subnet if it names none": [
      [withSubnets(false, {})],
      subnets({ subnet: "10.0.2.0/24", gateway: "10.0.2.1" }),
    ],
    "has the cluster's subnet size": [
      [{ ingress: true }, { subnetSize: 26 }],
      subnets({ subnet: "10.0.0.0/26" }),
    ],
    "gets the pool's last large subnet for ingress": [
      [{ ingress: true }],
      subnets({ subnet: "10.255.0.0/16" }),
    ],
    "avoids the first manager's routes until nodes report theirs": [
      [{}, { firstRoutes: { subnets: ["10.0.2.0/24"] } }],
      subnets({ subnet: "10.1.0.0/24" }),
    ],
    "is called by its name in a refusal": [
      [{ annotations: { name: "front" }, ...withSubnets(false, { subnet: "10.0.0.0/16" }) }],
      having({ refused: /^network front:/ }),
    ],
    "keeps its gateway": [
      [withSubnets(false, { subnet: "10.9.0.0/24", gateway: "10.9.0.9" })],
      subnets({ gateway: "10.9.0.9" }),
    ],
    "gets a unique local IPv6 subnet": [[withSubnets(true)], subnets({}, { subnet: /^fd.*\/64$/ })],
    "has its own IPv6 subnet after that of IPv4": [
      [withSubnets(true, { subnet: "fd02::/64" })],
      subnets({ subnet: "10.0.2.0/24" }, { subnet: "fd02::/64", gateway: "fd02::1" }),
    ],
    "gets the VNI that it asks for": [
      [{ driver: { options: { "com.docker.network.driver.overlay.vxlanid_list": "9000000,5" } } }],
      having({ granted: { vni: 9_000_000 } }),
    ],
    "waits if the pools are used up": [
      [{}, { addressPools: ["10.0.1.0/24"] }],
      having({ refused: /used up/ }),
    ],
    "waits if it overlaps": [
      [withSubnets(false, { subnet: "10.0.0.0/16" })],
      having({ refused: /^network new: .* with network network1$/ }),
    ],
    "waits if its subnet is malformed": [
      [withSubnets(false, { subnet: "10.9.0.0/99" })],
      having({ refused: /^network new: .*99/ }),
    ],
  },
);

table("a network is allocated", (given: NetworkInput) => isAllocated(aNetwork(given)), {
  "with a subnet and a VNI": [{}, true],
  "not without a subnet": [{ ipam: null }, false],
  "not without a VNI": [{ vni: 0 }, false],
});

const on = (...targets: string[]) => ({
  spec: { networks: targets.map((target) => ({ target })) },
});
const published = aService({
  spec: { endpoint: { ports: [{ publishMode: "INGRESS", targetPort: 80 }] } },
});

table(
  "the addresses of a task",
  ([task, service, ingress]: [TaskInput, Service?, Network?]) =>
    allocateAttachments(aTask(task), service, directory(ingress), aLedger()),
  {
    "are one for each network and family": [
      [on("network1", "network1")],
      having({ granted: [{ addresses: [/^10\.0\.1\./, /^fd01::/] }] }),
    ],
    "may be fixed in one family": [
      [{ spec: { networks: [{ target: "network1", addresses: ["fd01::9"] }] } }],
      having({ granted: [{ addresses: [/^10\./, "fd01::9/64"] }] }),
    ],
    "are left to the node on a bridge": [[on("local")], having({ granted: [{ addresses: [] }] })],
    "are none on the host's network": [[on("host")], { granted: [] }],
    "are none without networks or ports": [[{}, aService()], { granted: [] }],
    "include the ingress network for a route": [
      [{ ...aTaskOf(aRoutedService("web", "example.com:80")), ...on("local") }, aService(), dual],
      having({ granted: [{ networkId: "local" }, { networkId: "network1" }] }),
    ],
    "need the network": [[on("gone")], { refused: "network gone does not exist" }],
    "need an ingress network for ports": [
      [{}, published],
      { refused: "there is no ingress network" },
    ],
    "need its subnet too": [
      [{}, published, aNetwork({ id: "mesh", spec: {} })],
      { refused: "network mesh has no subnet yet" },
    ],
  },
);

table(
  "a new task awaits addresses",
  (desiredState: Task["desiredState"]) =>
    awaitsAllocation(aTask({ status: { state: "NEW" }, desiredState })),
  {
    "if it shall run": ["RUNNING", true],
    "not if it was stopped": ["SHUTDOWN", false],
  },
);

table(
  "the endpoint of a service",
  (service: Service) => allocateEndpoint(service, directory(), aLedger()),
  {
    "needs an ingress network for ports": [
      published,
      having({ refused: /create one with --ingress/ }),
    ],
    "has no virtual address with DNS round robin": [
      aService({ spec: { task: on("network1").spec, endpoint: { mode: "DNSRR" } } }),
      having({ granted: { virtualIps: [] } }),
    ],
    "needs its networks": [
      aService({ spec: { task: on("gone").spec } }),
      { refused: "network gone does not exist" },
    ],
  },
);

table(
  "the reason of a full network",
  (family: 4 | 6) => missingAddressReason(dual, aLedger(), family),
  {
    "counts IPv4 addresses": [
      4,
      having({ refused: /^network backend: .* all 253 are/, fullSubnets: ["10.0.1.0/24"] }),
    ],
    "does not count those of IPv6": [6, having({ refused: /all are/, fullSubnets: ["fd01::/64"] })],
  },
);

table("the advice for a full ingress network", ingressFullMessage, {
  "has its name": [dual, /network rm backend",/],
  "or else its id": [bridge, /network rm local",/],
});

table(
  "the warning about a hidden route",
  ([network, ...routes]: [Network, ...string[]]) => {
    const node = [aHost(1, { routes: { subnets: routes } })];
    return hiddenRouteText(stateWith({ node, network: [network] }), network, routesOfNodes(node));
  },
  {
    "suggests a free subnet": [
      [dual, "10.0.1.0/25"],
      /machines in 10\.0\.1\.0\/25: .* such as 10\.1\.0\.0\/24$/,
    ],
    "suggests none if all are routed": [
      [dual, "10.0.0.0/8", "172.16.0.0/12", "198.18.0.0/15"],
      /another subnet$/,
    ],
    "needs an overlap": [[dual, "192.168.0.0/24"], ""],
    "is only for overlays": [[bridge, "10.0.1.0/25"], ""],
  },
);

table(
  "a service is warned of a hidden route",
  (targets: string[]) =>
    hiddenRouteWarnings(
      stateWith({ network: [dual], node: [aHost(1, { routes: { subnets: ["10.0.1.0/25"] } })] }),
      aService({ spec: { task: on(...targets).spec } }),
    ).length,
  {
    "on its own network": [["network1"], 1],
    "on no other": [[], 0],
  },
);
