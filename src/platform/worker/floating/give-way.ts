import { familyOf, ipToBigInt } from "../../../base/cidr.ts";
import { nftApply } from "../../../network/kernel/commands.ts";

// An address outlasts its daemon, and the leader moves it if that daemon stays stopped. These rules then keep the kernel
// from answering beside the new holder (decision 0105).

/** packaging/debian/postrm knows this name too. */
const table = "skep_floating";
/** A holder announces itself every ten seconds. When none has for this long, this host answers again. */
const quietSeconds = 30;

/** The packets in which another machine announces an address, and those in which this host claims it. */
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

/** Until `standFirm`, the host stops answering for this address on a link where another machine announces it. */
export async function giveWay(ip: string): Promise<void> {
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

/** Undoes `giveWay` for all addresses of this one's family. Does nothing if there is nothing to undo. */
export async function standFirm(ip: string): Promise<void> {
  const name = `table ${familyOfTable(ip)} ${table}`;
  await nftApply(undefined, `add ${name}\ndelete ${name}\n`);
}

function familyOfTable(ip: string): keyof typeof packets {
  return familyOf(ip) === 4 ? "arp" : "ip6";
}
