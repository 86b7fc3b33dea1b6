import { runIn, tryIn } from "../kernel/commands.ts";
import { readIptables } from "./iptables-rules.ts";
import { foreignChains, parseListing } from "./nft-listing.ts";
import { readNftRule } from "./nft-rules.ts";
import { usesLegacyRules } from "./other-firewalls.ts";
import { alwaysRefuses, type Chains, type FirewallRule, type Packet } from "./verdicts.ts";

/** A packet that a firewall of this host refuses from every sender. */
export interface Refusal {
  readonly packet: Packet;
  readonly firewall: "ufw" | "firewalld" | `${IpTables}tables${"" | "-legacy"}` | "nftables";
  /** Family, table and chain, such as "inet filter input", or the chain's name for iptables. */
  readonly chain: string;
}

/** The family of the tables that see a packet, besides "inet". */
type IpTables = "ip" | "ip6";

interface BaseChain {
  readonly firewall: Refusal["firewall"];
  readonly hook: "input" | "forward";
  readonly chain: string;
  readonly refuses: (packet: Packet) => boolean;
}

/**
 * Finds the packets that are refused, and the firewall that refuses each. Packets that are refused only from some
 * senders count as accepted.
 */
export async function findRefusals(packets: readonly Packet[]): Promise<readonly Refusal[]> {
  const ipv4 = packets.filter(({ family }) => family !== 6);
  const ipv6 = packets.filter(({ family }) => family === 6);
  return [...(await refusalsIn("ip", ipv4)), ...(await refusalsIn("ip6", ipv6))];
}

async function refusalsIn(ip: IpTables, packets: readonly Packet[]): Promise<readonly Refusal[]> {
  if (packets.length === 0) return [];
  const baseChains = [
    ...(await nftBaseChains(ip)),
    ...(usesLegacyRules(ip) ? await iptablesBaseChains(ip, "legacy") : []),
  ];
  return packets.flatMap((packet) => {
    const hook = packet.to === undefined ? "input" : "forward";
    const refusing = baseChains.find((chain) => chain.hook === hook && chain.refuses(packet));
    return refusing === undefined
      ? []
      : { packet, firewall: refusing.firewall, chain: refusing.chain };
  });
}

async function nftBaseChains(ip: IpTables): Promise<BaseChain[]> {
  const { stdout } = await runIn(undefined, "nft", ["-j", "list", "chains"]);
  const bases = (["input", "forward"] as const).flatMap((hook) =>
    foreignChains(stdout, hook, [ip]).map((chain) => ({ ...chain, hook })),
  );
  const baseChains: BaseChain[] = [];
  for (const tableKey of new Set(bases.map(({ family, table }) => `${family} ${table}`))) {
    // nft cannot list all conditions of rules that were made by iptables, so iptables lists them.
    const iptablesChains = tableKey === `${ip} filter` ? await iptablesBaseChains(ip, "nft") : [];
    baseChains.push(...iptablesChains);
    if (iptablesChains.length > 0) continue;
    const listing = await tryIn(undefined, "nft", ["-j", "list", "table", ...tableKey.split(" ")]);
    // A reloading firewall may have deleted the table. Its re-creation triggers another check.
    if (listing.exitCode !== 0) continue;
    const chains = nftChains(listing.stdout);
    for (const { family, table, name, hook, policy } of bases) {
      if (`${family} ${table}` !== tableKey) continue;
      const defaultVerdict = policy === "drop" ? "refuse" : "accept";
      baseChains.push({
        firewall: table === "firewalld" ? "firewalld" : "nftables",
        hook,
        chain: `${tableKey} ${name}`,
        refuses: (packet) => alwaysRefuses(chains, name, defaultVerdict, packet),
      });
    }
  }
  return baseChains;
}

function nftChains(listing: string): Chains {
  const chains = new Map<string, FirewallRule[]>();
  for (const { rule } of parseListing(listing)) {
    if (rule === undefined) continue;
    chains.set(rule.chain, [...(chains.get(rule.chain) ?? []), readNftRule(rule.expr)]);
  }
  return chains;
}

async function iptablesBaseChains(ip: IpTables, backend: "nft" | "legacy"): Promise<BaseChain[]> {
  const program = `${ip}tables-${backend}`;
  const listing = await tryIn(undefined, program, ["-w", "-S"]).catch(() => undefined);
  if (listing?.exitCode !== 0) return [];
  const { chains, policies } = readIptables(listing.stdout);
  const isUfw = /-A INPUT -j ufw6?-before-input/.test(listing.stdout);
  const iptablesName =
    backend === "nft" ? (`${ip}tables` as const) : (`${ip}tables-legacy` as const);
  return (["input", "forward"] as const).map((hook) => {
    const chain = hook.toUpperCase();
    return {
      firewall: isUfw ? "ufw" : iptablesName,
      hook,
      chain,
      refuses: (packet) => alwaysRefuses(chains, chain, policies.get(chain) ?? "accept", packet),
    };
  });
}
