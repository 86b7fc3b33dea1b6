import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";

/**
 * The name and the id by which a service asks for the network of each task's host. The store has no such network, and
 * nothing is allocated on it.
 */
export const hostNetwork = "host";

/** Stands for the host's address in an entry for a container's /etc/hosts. */
export const hostGateway = "host-gateway";

/** Whether the task runs in the network namespace of its host. */
export function usesHostNetwork(spec: TaskSpec | null | undefined): boolean {
  return spec?.networks.some(({ target }) => target === hostNetwork) ?? false;
}

/** Pure: the entries "name:address", with one for each of the daemon's `ips`, if it has any, in place of `hostGateway`. */
export function withHostGateway(
  extraHosts: readonly string[],
  ips: readonly string[] = [],
): string[] {
  return extraHosts.flatMap((text) => {
    const [, name, address] = /^([^:=]+)[:=](.*)$/.exec(text) ?? [];
    return address === hostGateway && ips.length > 0 ? ips.map((ip) => `${name}:${ip}`) : text;
  });
}
