import type { NodeForecast } from "../../../src/gen/skep/NodeForecast.ts";
import type { Host } from "./host.ts";

/** A service with a reservation of memory. A database has one replica, and volumes with a restore policy. */
export interface Workload {
  readonly name: string;
  readonly memoryGiB: number;
  readonly replicas: number;
  readonly volumes: readonly string[];
  readonly restoreAfterMs: number;
}

/** What `swarm check` says of a service before the loss of a host. */
export interface Promised {
  readonly name: string;
  readonly replicas: number;
  /** The node that it names for a database's restore. */
  readonly target: string | undefined;
}

export const hostMemoryGiB = 16;

/** The hosts on which the service runs, once for each container. */
export function hostsOf(hosts: readonly Host[], service: string): Host[] {
  return hosts.flatMap((host) =>
    [...(host.isRunning ? host.servers : [])].flatMap((it) => (it.service === service ? host : [])),
  );
}

/** Reads the forecast as a user does: whatever runs now and is not reported as lost must run after the loss. */
export function promisesOf(
  forecast: NodeForecast,
  workloads: readonly Workload[],
  hosts: readonly Host[],
): Promised[] {
  return workloads.map(({ name, volumes }) => {
    const text = forecast.volumes.find(({ volume }) => volume === volumes[0])?.risk?.text ?? "";
    const target = /Skep restores it on node (\S+)/.exec(text)?.[1];
    const unplaced = forecast.unplaced.filter(({ service }) => service === name);
    const lacking = target ? 0 : unplaced.reduce((sum, { tasks }) => sum + tasks, 0);
    return { name, replicas: hostsOf(hosts, name).length - lacking, target };
  });
}

/** Names a promise that is not kept yet. */
export function brokenPromise(
  promises: readonly Promised[],
  hosts: readonly Host[],
): string | undefined {
  for (const { name, replicas, target } of promises) {
    const running = hostsOf(hosts, name).map((host) => host.name);
    if (running.length < replicas)
      return `${name} has ${running.length} tasks, and swarm check promised ${replicas}`;
    if (target !== undefined && !running.includes(target))
      return `${name} runs on ${running.join()}, and swarm check promised ${target}`;
  }
  return undefined;
}

/** Names a host whose containers have reserved more memory than it has. Those that are stopping do not count. */
export function overbookedHost(
  workloads: readonly Workload[],
  hosts: readonly Host[],
): string | undefined {
  const memoryOf = (service: string) => workloads.find(({ name }) => name === service)?.memoryGiB;
  return hosts.find(({ servers }) => {
    const running = [...servers].filter(({ exitAtMs }) => exitAtMs === undefined);
    return running.reduce((sum, it) => sum + (memoryOf(it.service) ?? 0), 0) > hostMemoryGiB;
  })?.name;
}
