import { addressOf } from "../../base/ip.ts";
import { readText } from "../../base/read-text.ts";
import { extendsWait } from "../../dns/handlers/forward-settings.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { readResolvConf, resolvConfText } from "../../local-networks/resolver-files.ts";
import { hostGateway, usesHostNetwork } from "../../model/networks/host-network.ts";

/** What a task's /etc/hosts and /etc/resolv.conf take from its host. */
export interface HostNames {
  /** The lines with which /etc/hosts begins. */
  readonly hosts: string;
  readonly resolvConf: string;
  /** The address at which the task reaches its host. */
  readonly gateway: string;
  /** The daemon's option `host-gateway-ip`, which replaces `gateway` if it has addresses. */
  readonly gatewayIps?: readonly string[];
}

const loopbackHosts = "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback";

/** Reads the host's files for a task. `gateway` is the host's address as seen from sandboxes. */
export function readHostNames(
  task: Task,
  gateway: () => string,
  gatewayIps: readonly string[],
): HostNames {
  const resolvConf = readText("/etc/resolv.conf");
  return usesHostNetwork(task.spec)
    ? { hosts: readText("/etc/hosts"), resolvConf, gateway: "127.0.0.1", gatewayIps }
    : { hosts: loopbackHosts, resolvConf, gateway: gateway(), gatewayIps };
}

/** The /etc/hosts of a task's container. */
export function hostsFile(task: Task, hostname: string, host: HostNames): string {
  const gateways = host.gatewayIps?.length ? host.gatewayIps : [host.gateway];
  const extraLines = (task.spec?.container?.hosts ?? []).flatMap((entry) => {
    const [address, ...names] = entry.trim().split(/\s+/);
    return (address === hostGateway ? gateways : [address]).map(
      (ip) => `${ip}\t${names.join(" ")}`,
    );
  });
  const taskLines = task.networks.flatMap(({ addresses }) =>
    addresses.map((address) => `${addressOf(address)}\t${hostname}`),
  );
  return [host.hosts.trimEnd(), ...extraLines, ...taskLines, ""].join("\n");
}

/**
 * The /etc/resolv.conf of a task's container. With its own network namespace, it inherits the host's search domains, but
 * only those options that make it wait longer. The host's `ndots` would send service names to external DNS first.
 */
export function resolvConfFile(task: Task, host: HostNames): string {
  const { nameservers = [], search = [], options = [] } = task.spec?.container?.dns ?? {};
  const settings = { dns: nameservers, dnsSearch: search, dnsOptions: options };
  const inherited = readResolvConf(host.resolvConf);
  const usesEmbeddedResolver = !usesHostNetwork(task.spec);
  const defaults = usesEmbeddedResolver
    ? { ...inherited, options: inherited.options.filter(extendsWait) }
    : inherited;
  return resolvConfText(usesEmbeddedResolver, settings, defaults);
}
