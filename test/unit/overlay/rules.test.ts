import assert from "node:assert/strict";
import type { Chain } from "../../../src/network/kernel/plan-table.ts";
import { hostNames } from "../../../src/network/names.ts";
import { planSearches } from "../../../src/overlay/flows/balancer-flows.ts";
import { planHostRules } from "../../../src/overlay/host/host-rules.ts";
import { planIngressRules } from "../../../src/overlay/host/ingress-rules.ts";
import {
  planBalancer,
  type VirtualIps,
  virtualIpsByNetwork,
} from "../../../src/overlay/sandboxes/balancer-rules.ts";
import type { NetworkState, SandboxRecord } from "../../../src/overlay/state/network-state.ts";
import { planPublishedPorts } from "../../../src/overlay/state/published-ports.ts";

const network = {
  id: "n1",
  name: "ingress",
  vni: 1,
  subnet: "10.0.0.0/24",
  gateway: "",
  internal: false,
  ingress: true,
  vxlanPort: 4789,
  nodeAddress: "10.0.0.2/24",
};

function state(...serving: boolean[]): NetworkState {
  return {
    networks: [network],
    endpoints: serving.map((serves, index) => ({
      id: `e${index}`,
      networkId: "n1",
      taskId: `t${index}`,
      serviceId: "s1",
      address: `10.0.0.${10 + index}/24`,
      dataPathAddress: "192.0.2.2",
      serving: serves,
      local: false,
    })),
    services: [
      {
        id: "s1",
        name: "web",
        virtualIps: [{ networkId: "n1", address: "10.0.0.5/24" }],
        ports: [{ protocol: "tcp", published: 8080, target: 80, mode: "ingress" }],
      },
    ],
  };
}

/** A service during an update. `made` has the published and target ports of each task's own spec. */
function during(...tasks: [published: number, target: number][][]): NetworkState {
  const before = state(...tasks.map(() => true));
  const endpoints = before.endpoints.map((endpoint, index) => ({
    ...endpoint,
    ports: (tasks[index] ?? []).map(([published, target]) => ({
      protocol: "tcp" as const,
      published,
      target,
    })),
  }));
  return { ...before, endpoints };
}

const attachments = [{ networkId: "n1", address: "10.0.0.20/24" }];
const rulesOf = (chains: readonly Chain[], name: string) =>
  chains.find((chain) => chain.name === name)?.rules;

describe("planBalancer", () => {
  const balancer = (of: NetworkState, offset: number) =>
    planBalancer(attachments, virtualIpsByNetwork(of), offset);

  it("distributes connections to serving endpoints by round robin, beginning at the sandbox's offset", () => {
    const chains = balancer(state(true, false, true), 1);
    assert.deepEqual(
      chains.map(({ name, hook = "" }) => [name, hook]),
      [
        ["vip_10_0_0_5", ""],
        ["balance", "type nat hook output priority -100"],
        ["tracking", ""],
      ],
    );
    assert.deepEqual(rulesOf(chains, "balance"), ["ip daddr 10.0.0.5 goto vip_10_0_0_5"]);
    assert.deepEqual(rulesOf(chains, "vip_10_0_0_5"), [
      "numgen inc mod 2 0 dnat to 10.0.0.12",
      "dnat to 10.0.0.10",
    ]);
  });

  it("refuses a virtual IP without backends", () => {
    const chains = balancer(state(false), 0);
    assert.deepEqual(rulesOf(chains, "balance"), []);
    assert.deepEqual(rulesOf(chains, "refuse"), [
      "meta l4proto tcp ip daddr { 10.0.0.5 } reject with tcp reset",
      "ip daddr { 10.0.0.5 } reject with icmp type host-unreachable",
    ]);
  });

  it("reuses the chains of unchanged virtual IPs", () => {
    const first = virtualIpsByNetwork(state(true, true));
    const same = virtualIpsByNetwork(state(true, true), first);
    const other = virtualIpsByNetwork(state(true, false), first);
    const chainOf = (virtualIps: VirtualIps) => planBalancer(attachments, virtualIps, 1)[0];
    assert.equal(chainOf(same), chainOf(first));
    assert.notEqual(chainOf(other), chainOf(first));
    assert.deepEqual(chainOf(other)?.rules, ["dnat to 10.0.0.10"]);
  });

  it("includes only virtual IPs of the sandbox's networks", () => {
    assert.deepEqual(planBalancer([], virtualIpsByNetwork(state(true)), 0), []);
    const elsewhere = [{ networkId: "n2", address: "10.0.1.20/24" }];
    const chains = planBalancer(elsewhere, virtualIpsByNetwork(state(true)), 0);
    assert.deepEqual(rulesOf(chains, "balance"), []);
  });
});

describe("planPublishedPorts", () => {
  const sandbox: SandboxRecord = {
    containerId: "c",
    attachments: [],
    hostPorts: [{ protocol: "tcp", published: 8080, target: 81 }],
    external: true,
    bridgeAddress: "172.18.0.2",
  };
  const ingress = { protocol: "tcp", published: 8080, mode: "ingress" } as const;
  const cases = [
    {
      name: "leads an ingress port to the serving endpoints",
      given: { state: state(true, false), sandboxes: [] },
      want: [{ ...ingress, targets: ["10.0.0.10:80"] }],
    },
    {
      name: "keeps a port without endpoints, so that connections are refused",
      given: { state: state(false), sandboxes: [] },
      want: [{ ...ingress, targets: [] }],
    },
    {
      name: "leads to each task by the target port of its own spec",
      given: { state: during([[8080, 80]], [[8080, 8000]], []), sandboxes: [] },
      want: [{ ...ingress, targets: ["10.0.0.10:80", "10.0.0.11:8000", "10.0.0.12:80"] }],
    },
    {
      name: "leads to a task that is older than the published port if it publishes the same target port",
      given: { state: during([[9090, 80]], [[9090, 443]], [[8080, 80]]), sandboxes: [] },
      want: [{ ...ingress, targets: ["10.0.0.10:80", "10.0.0.12:80"] }],
    },
    {
      name: "leads a host-mode port to its sandbox, in preference to an ingress port of the same number",
      given: { state: state(true), sandboxes: [sandbox] },
      want: [{ protocol: "tcp", published: 8080, mode: "host", targets: ["172.18.0.2:81"] }],
    },
    {
      name: "publishes no ingress port on a node that is not on the ingress network",
      given: {
        state: { ...state(true), networks: [{ ...network, nodeAddress: "" }] },
        sandboxes: [],
      },
      want: [],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => assert.deepEqual(planPublishedPorts(given.state, given.sandboxes), want));
  }
});

describe("planHostRules", () => {
  const names = hostNames("ab-12");
  const plan = (of: NetworkState, sandboxes: readonly SandboxRecord[] = []) =>
    planHostRules({
      names,
      bridgeSubnet: "172.18.0.0/16",
      ingress: { entry: "172.18.255.254", subnet: "10.0.0.0/24" },
      ports: planPublishedPorts(of, sandboxes),
    });

  it("publishes ports for other hosts and for the node itself", () => {
    const here: SandboxRecord = {
      containerId: "c",
      attachments: [],
      hostPorts: [{ protocol: "udp", published: 53, target: 5353 }],
      external: true,
      bridgeAddress: "172.18.0.2",
    };
    const chains = plan(state(true, true), [here]);
    for (const name of ["publish", "publish_local"]) {
      assert.deepEqual(rulesOf(chains, name), [
        "fib daddr type != local return",
        "udp dport 53 dnat to 172.18.0.2:5353",
        "tcp dport { 8080 } dnat to 172.18.255.254",
      ]);
    }
  });
  it("masquerades clients whose address is in the ingress network's subnet", () => {
    const rule = 'oifname "skab12up" ip saddr 10.0.0.0/24 snat to 172.18.0.1';
    assert.ok(rulesOf(plan(state(true)), "source")?.includes(rule));
  });
  it("refuses connections to a port without serving tasks", () => {
    const chains = plan(state(false));
    assert.deepEqual(rulesOf(chains, "refuse"), [
      "tcp dport 8080 fib daddr type local reject with tcp reset",
    ]);
    assert.deepEqual(rulesOf(chains, "publish"), ["fib daddr type != local return"]);
  });
});

describe("planIngressRules", () => {
  const plan = (of: NetworkState) => planIngressRules("10.0.0.2/24", planPublishedPorts(of, []), 1);

  it("distributes connections to tasks by round robin, with the node's address as their source", () => {
    const chains = plan(state(true, true));
    assert.deepEqual(rulesOf(chains, "publish"), [
      'iifname "uplink0" tcp dport 8080 goto port_tcp_8080',
    ]);
    assert.deepEqual(rulesOf(chains, "port_tcp_8080"), [
      "meta l4proto tcp numgen inc mod 2 0 dnat to 10.0.0.11:80",
      "meta l4proto tcp dnat to 10.0.0.10:80",
    ]);
    assert.deepEqual(rulesOf(chains, "source"), ['oifname "br0" ct status dnat snat to 10.0.0.2']);
  });
  it("has no rule for a port without serving tasks", () => {
    assert.deepEqual(rulesOf(plan(state(false)), "publish"), []);
  });
});

describe("planSearches", () => {
  const sandbox = (path: string, networkId: string, address: string) => ({
    path,
    record: {
      containerId: path,
      attachments: [{ networkId, address }],
      hostPorts: [],
      external: true,
      bridgeAddress: "172.18.0.7",
    },
  });
  const node = {
    ingressPath: "mesh",
    sandboxes: [sandbox("task", "n1", "10.0.0.11/24"), sandbox("other", "n2", "10.0.1.3/24")],
  };
  const inMesh = { path: "mesh", addresses: ["10.0.0.11"], protocols: ["tcp"] };
  const inTask = { path: "task", addresses: ["10.0.0.11"], protocols: ["udp", "tcp"] };

  it("looks for a backend that no longer serves only on its network", () => {
    for (const after of [state(true, false), state(true)])
      assert.deepEqual(planSearches(state(true, true), after, node), [inMesh, inTask]);
  });
  it("looks for nothing when a backend comes", () => {
    assert.deepEqual(planSearches(state(false), state(true), node), []);
  });
  it("looks on the host for a task of this node if a port leads straight to it", () => {
    const before = state(true, true);
    const services = before.services.map((service) => ({
      ...service,
      ports: service.ports.map((port) => ({ ...port, keepsSource: true })),
    }));
    const onHost = { path: undefined, addresses: ["172.18.0.7"], protocols: ["tcp"] };
    assert.deepEqual(planSearches({ ...before, services }, state(true), node), [
      inMesh,
      onHost,
      inTask,
    ]);
  });
});
