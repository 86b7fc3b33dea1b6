import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Clock } from "../base/clock.ts";
import { newId } from "../base/ids.ts";
import type { Random } from "../base/random.ts";
import { diskFaultIn } from "../model/pressure.ts";
import type { HostProblem } from "../network/firewall/describe-refusal.ts";
import { readForwarding } from "../network/firewall/forwarding.ts";
import type { HostFirewall } from "../network/firewall/host-firewall.ts";
import type { OutboundIpv6 } from "../network/ipv6-only/outbound-ipv6.ts";
import { listJson } from "../network/kernel/commands.ts";
import { readNeighbourTables } from "../network/kernel/neighbour-limits.ts";
import { bindFailure } from "../network/ports/port-check.ts";
import type { Overlay } from "../overlay/overlay.ts";
import type { HostReportData } from "../rest/backend/host-report.ts";
import type { SwarmStateData } from "../rest/backend/node-info.ts";
import type { ContainerRuntime } from "../runtime/container-runtime.ts";
import type { PressureWatch } from "../worker/pressure/pressure-watch.ts";
import { diagnose, type HostState, type NarrowPath } from "./diagnose.ts";
import { probeKernel } from "./probe-kernel.ts";
import { examinePrograms } from "./program-info.ts";

export interface ExamineHostDeps {
  readonly host: {
    firewall: HostFirewall;
    outbound: OutboundIpv6;
    overlay: Overlay;
    pressure: PressureWatch;
    runtime: ContainerRuntime;
  };
  readonly dataRoot: string;
  readonly execRoot: string;
  readonly certificateFile: string;
  readonly imagePort: number;
  readonly unappliedOptions: readonly string[];
  readonly swarm: SwarmStateData;
  readonly proxyProblems: readonly HostProblem[] | undefined;
  readonly addressProblems: readonly HostProblem[];
  readonly clockProblems: readonly HostProblem[];
  readonly wireguardPort: number;
  readonly metadataServices: readonly string[];
  readonly clock: Clock;
  readonly random: Random;
}

/** The ports that the first manager of a cluster uses by default. */
const defaultPorts = [
  ["tcp", 2377],
  ["udp", 4789],
] as const;

/** Checks this host for everything that can keep Skep from working, and says how to fix it. */
export async function examineHost(deps: ExamineHostDeps): Promise<HostReportData> {
  const { host, dataRoot, execRoot, certificateFile, swarm, clock, random, ...known } = deps;
  const name = `doctor-${newId(random)}`;
  await host.outbound.repair();
  await host.firewall.check();
  const shortages = await host.pressure.check();
  return diagnose({
    ...known,
    // Skip the kernel probes on a faulty disk, because they write to the data root.
    kernelFaults: diskFaultIn(shortages)
      ? []
      : await probeKernel({
          namespace: join(execRoot, name),
          layers: join(dataRoot, name),
        }),
    programs: await examinePrograms(),
    isForwarding: readForwarding() !== "off",
    ipv6Only: host.outbound.isIpv6Only ? { fault: host.outbound.fault } : undefined,
    neighbourTables: await readNeighbourTables().catch(() => []),
    firewallProblems: host.firewall.problems(),
    tunnelProblem: host.overlay.tunnel.problem,
    heldPorts: swarm.state === "inactive" ? await findPortsInUse(deps.wireguardPort) : [],
    shortages,
    nowMs: clock.now(),
    certificate: await certificateDates(certificateFile),
    lackingControllers: host.runtime.host.lackingControllers,
    apparmorFault: host.runtime.apparmor.fault,
    cdiFaults: host.runtime.cdi.faults(),
    narrowPaths: await findLowMtuPaths(swarm.remoteManagers.map(({ address }) => address)),
  });
}

async function findPortsInUse(wireguardPort: number): Promise<string[]> {
  const usedPorts: string[] = [];
  for (const [protocol, port] of [...defaultPorts, ["udp", wireguardPort] as const]) {
    const failure = await bindFailure(protocol, port, "0.0.0.0");
    if (failure === "EADDRINUSE") usedPorts.push(`${port}/${protocol}`);
  }
  return usedPorts;
}

async function certificateDates(file: string): Promise<HostState["certificate"]> {
  const pem = await readFile(file).catch(() => undefined);
  if (pem === undefined) return undefined;
  const { validFrom, validTo } = new X509Certificate(pem);
  return { fromMs: Date.parse(validFrom), toMs: Date.parse(validTo) };
}

/** Finds routes to other managers for which the kernel has learnt a path MTU below the link's. */
async function findLowMtuPaths(addresses: readonly string[]): Promise<NarrowPath[]> {
  const paths: NarrowPath[] = [];
  for (const address of addresses) {
    // Strip the port, and the brackets of an IPv6 address.
    const to = address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
    const [route] = await queryIp<RouteTo>("route", "get", to);
    const pathMtu = route?.metrics?.[0]?.mtu;
    if (route === undefined || pathMtu === undefined) continue;
    const [link] = await queryIp<{ mtu?: number }>("link", "show", route.dev);
    const linkMtu = link?.mtu ?? 0;
    if (pathMtu < linkMtu) paths.push({ to, link: route.dev, linkMtu, pathMtu });
  }
  return paths;
}

interface RouteTo {
  readonly dev: string;
  readonly metrics?: readonly { readonly mtu?: number }[];
}

// A failure of `ip` skips only this check, instead of failing the whole report.
function queryIp<T>(...args: string[]): Promise<readonly T[]> {
  return listJson<T>(undefined, "ip", args).catch(() => []);
}
