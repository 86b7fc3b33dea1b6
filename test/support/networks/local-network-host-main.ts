import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { NodeNetworks } from "../../../src/daemon/networks/node-networks.ts";
import { openResolver, openResolverFolder } from "../../../src/daemon/networks/open-resolver.ts";
import { LocalNetworks } from "../../../src/local-networks/local-networks.ts";
import { defaultAddressPools, parseAddressPool } from "../../../src/local-networks/subnet-pool.ts";
import { HostFirewall } from "../../../src/network/firewall/host-firewall.ts";
import { answerCalls, log } from "./host-program.ts";
import type { LocalNetworkHostOptions } from "./local-network-host.ts";

// The program of LocalNetworkHost. It runs local networks and DNS in this process's network namespace.

let running: { local: LocalNetworks; networks: NodeNetworks } | undefined;

async function start(options: LocalNetworkHostOptions): Promise<void> {
  const { execRoot, dataFolder, nameServers, pools, published } = options;
  const [clock, random] = [systemClock, systemRandom];
  await new HostFirewall({
    ...{
      instance: "t",
      bridges: () => [],
      clusterTraffic: () => ({ address: "", managerPort: 0, vxlanPort: 0 }),
      onTablesDeleted: async () => {},
      clock: systemClock,
      log,
    },
  }).start();
  const local = new LocalNetworks({
    ...{ execRoot, dataFolder, instance: "t", clock, random, log },
    pools: pools.length === 0 ? defaultAddressPools : pools.map(parseAddressPool),
    avoided: () => ["10.0.0.0/8"],
    isPublished: (protocol, port) => published.includes(`${protocol}/${port}`),
  });
  await local.start();
  const dns = openResolver({
    folder: openResolverFolder(execRoot),
    upstreams: nameServers,
    clock,
    log,
  });
  const emit = () => {};
  const swarmNetworks = () => [{ id: "swarmnet", name: "front" }];
  const noOverlay = {
    attachedContainers: () => new Map(),
    connectContainer: async () => {},
    disconnectContainer: async () => {},
  };
  const networks = new NodeNetworks({
    ...{ local, dns, nameServers, swarmNetworks, emit, log },
    overlay: noOverlay,
    isMember: () => false,
    worker: () => undefined,
    clock,
  });
  await networks.keepOnly(new Set(local.sandboxes.all().map(({ containerId }) => containerId)));
  running = { local, networks };
}

async function answer(name: string, args: readonly unknown[]): Promise<unknown> {
  if (name === "start") return start(args[0] as LocalNetworkHostOptions);
  const { local, networks } = must(running, "start");
  if (name === "repair") return local.repair();
  if (name === "keepOnly") return networks.keepOnly(new Set(args[0] as string[]));
  const method = networks[name as "open"] as (...given: readonly unknown[]) => unknown;
  return method.apply(networks, [...args]);
}

answerCalls(answer);
