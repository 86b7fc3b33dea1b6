import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { namespaceInode } from "../../../src/dns/control/namespace-inode.ts";
import { emptyState, planUpdate, type Sandbox } from "../../../src/dns/control/resolver-state.ts";
import { DnsServer } from "../../../src/dns/process/server.ts";
import { HostFirewall } from "../../../src/network/firewall/host-firewall.ts";
import { Overlay } from "../../../src/overlay/overlay.ts";
import { nameSources } from "../builds/build-zone.ts";
import { answerCalls, log } from "./host-program.ts";
import type { OverlayHostCalls } from "./overlay-host.ts";

// The program of OverlayHost. It runs an Overlay and a DnsServer in this process's network namespace.

type Calls = {
  [K in keyof OverlayHostCalls]: (
    ...args: Parameters<OverlayHostCalls[K]>
  ) => ReturnType<OverlayHostCalls[K]> | Promise<ReturnType<OverlayHostCalls[K]>>;
};

let running: { firewall: HostFirewall; overlay: Overlay; dns: DnsServer } | undefined;
const overlay = () => must(running, "overlay").overlay;

const calls: Calls = {
  async start({ execRoot, dataPathAddress, upstreams, fastPath = true }) {
    const firewall = new HostFirewall({
      ...{ instance: "t", bridges: () => [], clock: systemClock, log },
      clusterTraffic: () => ({ address: "", managerPort: 0, vxlanPort: 0 }),
      onTablesDeleted: async () => {},
    });
    await firewall.start();
    const made = new Overlay({
      execRoot,
      fastPath,
      instance: "t",
      bridgeSubnet: "172.18.0.0/16",
      dataPathAddress: () => dataPathAddress,
      clock: systemClock,
      log,
    });
    const dns = new DnsServer({
      hostUpstreams: () => ({ servers: upstreams, options: [] }),
      copyFileOf: async () => undefined,
      clock: systemClock,
      random: systemRandom,
      log,
    });
    await made.start();
    running = { firewall, overlay: made, dns };
  },
  apply: (state) => overlay().apply(state),
  createSandbox: ({ id, attachments, options }) =>
    overlay().createSandbox(id, attachments, options),
  removeSandbox: (id) => overlay().removeSandbox(id),
  sandboxes: () => overlay().sandboxes(),
  async repair() {
    await overlay().repair();
    await must(running, "dns").dns.repair();
  },
  async addNames({ id, path, zone }) {
    const sandbox: Sandbox = {
      namespacePath: path,
      namespaceInode: namespaceInode(path),
      owner: zone,
      scopes: ["swarm"],
      upstreams: [],
    };
    const names = new Map([["swarm", { ...nameSources(zone), isComplete: false }] as const]);
    const state = { upstreams: [], names, sandboxes: new Map([[id, sandbox]]) };
    await must(running, "dns").dns.apply(planUpdate(emptyState, state));
  },
  portHolders: () =>
    overlay()
      .portHolders()
      .map(({ port, program }) => `${port} ${program}`),
  async removeAll() {
    await must(running, "dns").dns.drain();
    await overlay().removeAll();
    await must(running, "firewall").firewall.stop();
  },
};

answerCalls(async (name, [argument]) => calls[name as keyof Calls](argument as never));
