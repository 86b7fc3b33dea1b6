import type { NodeNetworks } from "../../../src/daemon/networks/node-networks.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { HostProgram } from "./host-program.ts";

export interface LocalNetworkHostOptions {
  readonly execRoot: string;
  readonly dataFolder: string;
  /** The daemon's name servers. */
  readonly nameServers: readonly string[];
  readonly pools: readonly string[];
  /** Ports that the swarm publishes, such as "tcp/80". */
  readonly published: readonly string[];
}

type Method = {
  [K in keyof NodeNetworks]: NodeNetworks[K] extends (...args: never[]) => unknown ? K : never;
}[Exclude<keyof NodeNetworks, "keepOnly">];

/** The calls of a NodeNetworks that runs in its own process on a test host. */
export class LocalNetworkHost extends HostProgram {
  constructor(host: TestHost) {
    super(host, "local-network-host-main.js");
  }

  start(options: LocalNetworkHostOptions): Promise<void> {
    return this.ask("start", [options]);
  }

  /** Repairs the networks, as the daemon does periodically. */
  repair(): Promise<void> {
    return this.ask("repair", []);
  }

  keepOnly(containerIds: readonly string[]): Promise<void> {
    return this.ask("keepOnly", [containerIds]);
  }

  call<K extends Method>(
    name: K,
    ...args: Parameters<NodeNetworks[K]>
  ): Promise<Awaited<ReturnType<NodeNetworks[K]>>> {
    return this.ask(name, args);
  }
}
