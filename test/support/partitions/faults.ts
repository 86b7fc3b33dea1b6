import type { ServingCluster } from "./serving-cluster.ts";

export interface NodeFault {
  readonly kind:
    | "daemon stopped"
    | "daemon killed"
    | "daemon frozen"
    | "host dead"
    | "link lost"
    | "database crashed";
  readonly node: number;
}

/** Drops packets silently, in one direction. */
export interface PathFault {
  readonly kind: keyof typeof dropped;
  readonly from: number;
  readonly to: number;
}

export type Fault = NodeFault | PathFault;

const dataPorts = "udp dport { 4789, 51820 }";
const dropped = {
  // Connections in the other direction go on. Swarm's gossip has port 7946, and Skep's workers listen on 7947.
  control: "meta l4proto { tcp, udp } th dport { 2377, 7946, 7947 }",
  data: dataPorts,
  "large data": `${dataPorts} meta length > 1300`,
  all: "",
};

/** The faults of both directions between a node and each of the others. */
export function between(kind: PathFault["kind"], node: number, others: readonly number[]): Fault[] {
  return others.flatMap((other) => [
    { kind, from: node, to: other },
    { kind, from: other, to: node },
  ]);
}

/** Such as "host dead on h2; data packets dropped h1→h3, h3→h1". */
export function describeFaults(faults: readonly Fault[]): string {
  const parts = [...new Set(faults.map(({ kind }) => kind))].map((kind) => {
    const places = faults
      .filter((fault) => fault.kind === kind)
      .map((fault) => ("node" in fault ? `h${fault.node}` : `h${fault.from}→h${fault.to}`));
    return `${kind} ${kind in dropped ? "packets dropped" : "on"} ${places.join(", ")}`;
  });
  return parts.join("; ");
}

/** Begins a fault, and resolves with the function that ends it. A node can have only one fault of its daemon or host. */
export async function inject(
  cluster: ServingCluster,
  fault: Fault,
): Promise<() => Promise<unknown>> {
  return await ("node" in fault ? hitNode(cluster, fault) : dropPackets(cluster, fault));
}

async function hitNode(cluster: ServingCluster, fault: NodeFault) {
  const daemon = cluster.daemon(fault.node);
  const { host } = daemon;
  switch (fault.kind) {
    case "daemon stopped":
    case "daemon killed":
      await daemon.stop(fault.kind === "daemon killed" ? "SIGKILL" : "SIGTERM");
      return () => daemon.start();
    case "daemon frozen":
      daemon.signal("SIGSTOP");
      return async () => daemon.signal("SIGCONT");
    case "host dead":
      await host.die();
      return () => host.boot().then(() => daemon.start());
    case "link lost":
      await host.partition();
      return () => host.heal();
    case "database crashed":
      for (const { service, node, pid } of cluster.processes())
        if (service === "db" && node === fault.node) process.kill(pid, "SIGKILL");
      return async () => {};
  }
}

// The receiver drops them, because a rule of the sender would give its programs an error.
async function dropPackets(cluster: ServingCluster, { kind, from, to }: PathFault) {
  const nft = (script: string) => cluster.daemon(to).host.exec(["nft", "-f", "-"], script);
  const table = `table ip fault_${kind.replace(" ", "_")}_${from}`;
  const rule = `iifname eth0 ip saddr ${cluster.daemon(from).host.ip} ${dropped[kind]} drop`;
  await nft(`${table} {\nchain in { type filter hook prerouting priority -500; ${rule}; }\n}\n`);
  return () => nft(`${table}\ndelete ${table}\n`);
}
