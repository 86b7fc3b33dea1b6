import { familyOf, ipToBigInt } from "../../../../base/cidr.ts";
import { nftApply } from "../../../../network/kernel/commands.ts";

// A floating address stays assigned when the daemon stops, and the leader moves it to another node if the daemon stays
// down. These nftables rules then stop this host's kernel from competing with the new holder (decision 0105).

/** Keep in sync with packaging/debian/postrm. */
const table = "skep_floating";
/** The holder announces the address every ten seconds. After this long without one, this host replies again. */
const quietSeconds = 30;

/** nft matches for another machine's announcement of an address, and for this host's own claims to it. */
const packets = {
  arp: (ip: string) => ({
    announcement: `arp saddr ip ${ip} arp daddr ip ${ip}`,
    claims: [`arp saddr ip ${ip}`],
  }),
  ip6(ip: string) {
    // Before version 1.0.9, nft has no name for the target of an advertisement.
    const advertisement = `icmpv6 type nd-neighbor-advert @th,64,128 0x${ipToBigInt(ip).toString(16)}`;
    return {
      announcement: `ip6 daddr ff02::1 ${advertisement}`,
      claims: [advertisement, `ip6 saddr ${ip} icmpv6 type nd-neighbor-solicit`],
    };
  },
};

/** Makes the host stop replying for this address on any link where another machine announces it. */
export async function installYieldRules(ip: string): Promise<void> {
  const family = familyOfTable(ip);
  const { announcement, claims } = packets[family](ip);
  const links = `announced_${ipToBigInt(ip).toString(16)}`;
  const lines = [
    `table ${family} ${table} {`,
    `set ${links} { type iface_index; flags dynamic, timeout; timeout ${quietSeconds}s; size 256; }`,
    "chain received {",
    "type filter hook input priority 0",
    `${announcement} update @${links} { iif }`,
    "}",
    "chain sent {",
    "type filter hook output priority 0",
    ...claims.map((claim) => `${claim} oif @${links} drop`),
    "}",
    "}",
  ];
  await nftApply(undefined, `${lines.join("\n")}\n`);
}

/** Undoes `installYieldRules` for all addresses in the IP family of `ip`. Idempotent. */
export async function removeYieldRules(ip: string): Promise<void> {
  const name = `table ${familyOfTable(ip)} ${table}`;
  await nftApply(undefined, `add ${name}\ndelete ${name}\n`);
}

function familyOfTable(ip: string): keyof typeof packets {
  return familyOf(ip) === 4 ? "arp" : "ip6";
}
