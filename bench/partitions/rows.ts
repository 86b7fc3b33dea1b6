import { docker, nodesOf } from "../../test/support/cluster/test-cluster.ts";
import { between, type Fault, inject } from "../../test/support/partitions/faults.ts";
import type { Layout, ServingCluster } from "../../test/support/partitions/serving-cluster.ts";
import { until } from "../../test/support/until.ts";

/** One fault. Node 1 is the leader. */
export interface Row extends Pick<Layout, "managers" | "webOn" | "dataOn"> {
  readonly title: string;
  readonly nodes: number;
  readonly faults: readonly Fault[];
  /** How long the faults last, and how long requests go on after that. With 0 for the latter, they are never ended. */
  readonly seconds: readonly [during: number, after: number];
  /** The node that `status` should name, if a manager is left to ask. */
  readonly named?: number;
  /** The service that is updated as soon as the faults have begun. */
  readonly updated?: string;
  /** The node that is removed while it is away, and returns when the measurement begins. */
  readonly retired?: number;
}

const usual = { nodes: 3, managers: 1, webOn: [1, 2, 3], dataOn: 3, seconds: [35, 25] } as const;
const lasting = { ...usual, dataOn: 2, seconds: [60, 0] } as const;

export const rows: Readonly<Record<string, Row>> = {
  "missed-update": {
    ...usual,
    title: "a node is cut off from the managers for 70 s, and misses an update",
    webOn: [1, 2],
    dataOn: 2,
    faults: between("control", 3, [1, 2]),
    seconds: [70, 10],
    named: 3,
    updated: "web",
  },
  retired: {
    ...usual,
    title: "a retired host comes back",
    faults: [],
    seconds: [35, 0],
    retired: 3,
  },
  stopped: {
    ...usual,
    title: "the daemon of the database's host is stopped for 35 s",
    faults: [{ kind: "daemon stopped", node: 3 }],
    named: 3,
  },
  frozen: {
    ...usual,
    title: "the daemon of the database's host is frozen for 35 s",
    faults: [{ kind: "daemon frozen", node: 3 }],
    named: 3,
  },
  "no-leader": {
    ...usual,
    title: "a worker reaches both followers, but not the leader",
    nodes: 4,
    managers: 3,
    webOn: [2, 3, 4],
    dataOn: 4,
    faults: between("control", 4, [1]),
    named: 4,
  },
  "manager-link": {
    ...usual,
    title: "the only manager loses its link for 30 s",
    webOn: [2, 3],
    faults: [{ kind: "link lost", node: 1 }],
    seconds: [30, 30],
    named: 3,
  },
  "vxlan-node": {
    ...lasting,
    title: "VXLAN to one node is dropped",
    faults: [1, 2].map((from) => ({ kind: "data", from, to: 3 })),
    named: 3,
  },
  "vxlan-pair": {
    ...lasting,
    title: "VXLAN between two nodes is dropped",
    faults: between("data", 3, [2]),
    named: 3,
  },
  mtu: {
    ...lasting,
    title: "the MTU of one node's paths shrinks",
    faults: between("large data", 3, [1, 2]),
    named: 3,
  },
  "manager-dead": {
    ...usual,
    title: "the only manager's host dies, and the database crashes",
    faults: [
      { kind: "host dead", node: 1 },
      { kind: "database crashed", node: 3 },
    ],
    seconds: [45, 0],
  },
};

/** Replaces all tasks of the service, on the nodes that have them. */
export async function update(cluster: ServingCluster, service: string): Promise<void> {
  const others = cluster.nodes.filter((node) => !cluster.layout.webOn.includes(node));
  const flags = [
    "--detach",
    "--force",
    "--no-resolve-image",
    "--update-order=start-first",
    "--update-parallelism=0",
  ];
  const places = others.map((node) => `--constraint-add=node.id!=${cluster.idOf(node)}`);
  await docker(cluster.daemon(1), "service", "update", ...flags, ...places, service);
}

/** Takes a node's link, removes the node once it is down, and gives the link back. */
export async function retire(cluster: ServingCluster, node: number): Promise<void> {
  const repair = await inject(cluster, { kind: "link lost", node });
  await until("the node's loss", 120_000, () => isDown(cluster, node), 1_000);
  await docker(cluster.daemon(1), "node", "rm", "--force", cluster.idOf(node));
  await repair();
}

export async function isDown(cluster: ServingCluster, node: number): Promise<boolean> {
  const nodes = await nodesOf(cluster.daemon(1));
  return nodes.some(({ ID, Status }) => ID === cluster.idOf(node) && Status.State === "down");
}
